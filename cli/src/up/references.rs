//! Checks for duplicate names and for references to the Cluster and Connect.

use std::collections::BTreeMap;

use crds::connector::resource::ConnectorSpec;

use super::object::{Declared, Kind, Location, ValidationError};

/// Rejects `object` if its name is already in `existing`.
pub(crate) fn check_unique<S>(
    kind: Kind,
    object: &Declared<S>,
    existing: &BTreeMap<String, Declared<S>>,
) -> Result<(), ValidationError> {
    match existing.get(&object.name) {
        Some(first) => Err(duplicate_error(
            kind,
            &object.name,
            object.origin.at(&["metadata", "name"]),
            &first.origin.at(&["metadata", "name"]),
        )),
        None => Ok(()),
    }
}

pub(crate) fn duplicate_error(
    kind: Kind,
    name: &str,
    location: Location,
    first: &Location,
) -> ValidationError {
    ValidationError::new(
        location,
        format!("{}/{name} is already described at {first}; keep one of the two", kind.name()),
    )
}

/// Names that references must match: those declared, or else the first referenced.
#[derive(Debug, Default)]
pub(crate) struct References {
    pub(crate) cluster: Option<(String, Location)>,
    pub(crate) connect: Option<(String, Location)>,
}

impl References {
    pub(crate) fn cluster(
        &mut self,
        name: &str,
        location: Location,
    ) -> Result<(), ValidationError> {
        check_reference(&mut self.cluster, "Cluster", name, location)
    }

    /// Checks a connector's references. One with dedicated workers also runs on the single local
    /// worker.
    pub(crate) fn check_connector(
        &mut self,
        connector: &Declared<ConnectorSpec>,
    ) -> Result<(), ValidationError> {
        let Declared { spec, origin, .. } = connector;
        match (&spec.connect_ref, &spec.workers) {
            (Some(connect), _) => {
                let location = origin.at(&["spec", "connectRef", "name"]);
                check_reference(&mut self.connect, "Connect", &connect.name, location)
            }
            (None, Some(workers)) => {
                let location = origin.at(&["spec", "workers", "clusterRef", "name"]);
                self.cluster(&workers.cluster_ref.name, location)
            }
            (None, None) => {
                Err(connector.reject(&[], "'connectRef' or 'workers' is missing; add one"))
            }
        }
    }
}

fn check_reference(
    existing: &mut Option<(String, Location)>,
    kind: &str,
    name: &str,
    location: Location,
) -> Result<(), ValidationError> {
    match existing {
        None => {
            *existing = Some((name.to_owned(), location));
            Ok(())
        }
        Some((expected, _)) if expected == name => Ok(()),
        Some((expected, first)) => Err(ValidationError::new(
            location,
            format!("{kind} '{name}' is not here; write '{expected}', the one at {first}"),
        )),
    }
}
