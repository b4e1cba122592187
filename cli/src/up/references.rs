//! Checks for duplicate names and for references to the Cluster and Connect.

use std::collections::BTreeMap;

use crds::connector::resource::ConnectorSpec;

use super::object::{Declared, Kind, Place, Refusal};

/// Rejects `object` if its name is already in `known`.
pub(crate) fn twice<S>(
    kind: Kind,
    object: &Declared<S>,
    known: &BTreeMap<String, Declared<S>>,
) -> Result<(), Refusal> {
    match known.get(&object.name) {
        Some(first) => Err(said_twice(
            kind,
            &object.name,
            object.origin.at(&["metadata", "name"]),
            &first.origin.at(&["metadata", "name"]),
        )),
        None => Ok(()),
    }
}

pub(crate) fn said_twice(kind: Kind, name: &str, place: Place, first: &Place) -> Refusal {
    Refusal::new(
        place,
        format!("{}/{name} is already described at {first}; keep one of the two", kind.name()),
    )
}

/// Names that references must match: those declared, or else the first referenced.
#[derive(Debug, Default)]
pub(crate) struct References {
    pub(crate) cluster: Option<(String, Place)>,
    pub(crate) connect: Option<(String, Place)>,
}

impl References {
    pub(crate) fn cluster(&mut self, name: &str, place: Place) -> Result<(), Refusal> {
        agree(&mut self.cluster, "Cluster", name, place)
    }

    /// Checks a connector's references. One with dedicated workers also runs on the single local
    /// worker.
    pub(crate) fn of_connector(
        &mut self,
        connector: &Declared<ConnectorSpec>,
    ) -> Result<(), Refusal> {
        let Declared { spec, origin, .. } = connector;
        match (&spec.connect_ref, &spec.workers) {
            (Some(connect), _) => {
                let place = origin.at(&["spec", "connectRef", "name"]);
                agree(&mut self.connect, "Connect", &connect.name, place)
            }
            (None, Some(workers)) => {
                let place = origin.at(&["spec", "workers", "clusterRef", "name"]);
                self.cluster(&workers.cluster_ref.name, place)
            }
            (None, None) => {
                Err(connector.refuse(&[], "'connectRef' or 'workers' is missing; add one"))
            }
        }
    }
}

fn agree(
    known: &mut Option<(String, Place)>,
    kind: &str,
    name: &str,
    place: Place,
) -> Result<(), Refusal> {
    match known {
        None => {
            *known = Some((name.to_owned(), place));
            Ok(())
        }
        Some((only, _)) if only == name => Ok(()),
        Some((only, first)) => Err(Refusal::new(
            place,
            format!("{kind} '{name}' is not here; write '{only}', the one at {first}"),
        )),
    }
}
