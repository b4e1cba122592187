use super::*;
use crate::image::Endpoint;

fn registration(life: u8) -> RegisterBroker {
    RegisterBroker {
        broker_id: 1,
        incarnation_id: Uuid([life; 16]),
        directory_id: Uuid([1; 16]),
        previous_broker_epoch: -1,
        now_ms: 0,
        host: "inside".into(),
        port: 1,
        rack: None,
        features: vec![("metadata.version".into(), 27)],
    }
}

fn with_endpoints(life: u8, count: usize) -> RegisterWithEndpoints {
    let endpoints = [Endpoint::new("IN", "inside", 1), Endpoint::new("OUT", "outside", 2)];
    RegisterWithEndpoints::new(registration(life), endpoints[..count].to_vec())
}

fn outside(world: &World) -> Option<u16> {
    let image = world.controller.image();
    image.endpoints().get(image.broker(1)?, "OUT").map(|endpoint| endpoint.port)
}

fn has_no_rows(world: &World) -> bool {
    **world.controller.image().endpoints() == Default::default()
}

#[test]
fn endpoints_follow_registration_lifecycle() {
    let mut world = World::new(0);
    world.run(with_endpoints(1, 2)).unwrap();
    assert_eq!(outside(&world), Some(2));
    let image = world.controller.image();
    let restored = MetadataImage::default().with(&image.to_records()).unwrap();
    assert_eq!(restored.endpoints(), image.endpoints());

    world.run(with_endpoints(2, 1)).unwrap();
    assert!(has_no_rows(&world), "one listener needs none");
    world.run(with_endpoints(3, 2)).unwrap();
    world.run(UnregisterBroker { broker_id: 1 }).unwrap();
    assert!(has_no_rows(&world));
}

#[test]
fn adds_endpoints_to_registration_from_first_release() {
    let mut world = World::new(0);
    world.run(with_endpoints(1, 2)).unwrap();
    let epoch = world.run(registration(2)).unwrap();
    assert_eq!(outside(&world), None, "the row is of an earlier registration");
    assert_eq!(world.run(with_endpoints(2, 2)), Ok(epoch));
    assert_eq!(outside(&world), Some(2));
    let again = with_endpoints(2, 2).decide(&mut world.controller, &mut world.entropy);
    assert!(again.records.is_empty());
}
