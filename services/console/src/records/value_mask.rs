//! Applies the masking of `secrets` to the records that a SQL query scans.

use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::Record;
use sql_session::Mask;
use tokio::runtime::Handle;

use super::secrets::{SecretMasker, is_config};
use crate::upstream::Upstream;

/// An index for key lookups keeps its mask, which must learn of plugins that are installed later.
const MAX_DEFINITIONS_AGE: Duration = Duration::from_mins(1);

/// Returns a mask that blocks the query's thread while it fetches the definitions of plugins.
pub(crate) fn value_mask(connects: Vec<Upstream>) -> Mask {
    let new_masker = move || (Instant::now(), Arc::new(SecretMasker::new(connects.clone())));
    let current = Mutex::new(new_masker());
    let runtime = Handle::current();
    Arc::new(move |key, value| {
        if !is_config(key, value) {
            return None;
        }
        let mut record = Record {
            offset: 0,
            timestamp: 0,
            key: key.map(Bytes::copy_from_slice),
            value: Some(Bytes::copy_from_slice(value)),
            headers: Vec::new(),
        };
        // The lock keeps another thread from masking with half of the definitions.
        let mut current = current.lock();
        if current.0.elapsed() >= MAX_DEFINITIONS_AGE {
            *current = new_masker();
        }
        let (_, masker) = &*current;
        prepare(&runtime, Arc::clone(masker), record.clone());
        if masker.mask(&mut record) { record.value.map(Vec::from) } else { None }
    })
}

/// Uses a task, because `Handle::block_on` panics if the console's runtime shuts down meanwhile. The
/// definitions then stay unknown, so the masker hides every setting that is not public.
fn prepare(runtime: &Handle, masker: Arc<SecretMasker>, record: Record) {
    let (running, finished) = mpsc::channel::<()>();
    runtime.spawn(async move {
        masker.prepare(&[record]).await;
        drop(running);
    });
    let _ = finished.recv();
}
