//! Names that objects share: two of a kind with the same one, and the Cluster and the Connect that the others refer to.

use std::collections::BTreeMap;

use crds::connector::resource::ConnectorSpec;

use super::object::{Declared, Kind, Place, Refusal};

/// Refuses `object` if one of the `known` has its name.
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

/// The names that references must have: of the objects, or else the first that is referred to.
#[derive(Debug, Default)]
pub(crate) struct References {
    pub(crate) cluster: Option<(String, Place)>,
    pub(crate) connect: Option<(String, Place)>,
}

impl References {
    pub(crate) fn cluster(&mut self, name: &str, place: Place) -> Result<(), Refusal> {
        agree(&mut self.cluster, "Cluster", name, place)
    }

    /// A connector with workers of its own runs on the one worker that there is, whichever Connect describes that.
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
