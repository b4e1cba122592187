//! Fuzzes the records of `__share_group_state`, and the windows that leaders load from them.
#![no_main]

use protocol::records::{BatchBuilder, Compression, batches};
use share::Window;
use share::shard::Shard;
use share::window::Settings;

const SETTINGS: Settings = Settings {
    lock_duration_ms: 30_000,
    delivery_limit: 5,
    max_locks: 2_000,
    allows_renewal: true,
    has_dead_letter_topic: true,
    backoff_ms: 100,
    max_backoff_ms: 60_000,
};

fn replay(shard: &mut Shard, key: &[u8], value: Option<&[u8]>) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(0, Some(key), value, &[]).unwrap();
    shard.replay(&batches(builder.build().unwrap()).next().unwrap().unwrap());
}

libfuzzer_sys::fuzz_target!(|records: Vec<(&[u8], Option<&[u8]>)>| {
    let mut shard = Shard::new(1);
    for (key, value) in records {
        replay(&mut shard, key, value);
    }
    for key in shard.keys() {
        let state = shard.state(key);
        let (encoded_key, value) = shard.snapshot(key).unwrap().encode(key, 0).unwrap();
        let mut pruned = Shard::new(1);
        replay(&mut pruned, &encoded_key, value.as_deref());
        assert_eq!(pruned.state(key), state);
        // A leader replaces a negative start offset before it loads the state.
        if state.start_offset >= 0 {
            let mut window = Window::load(&state, SETTINGS, 0);
            window.expire(SETTINGS.max_backoff_ms);
            assert!(window.next_fetch(500).is_none_or(|next| next.start >= state.start_offset));
        }
    }
});
