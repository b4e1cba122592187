//! Public API compatibility. Structs are built with literals, so a new field fails to compile.

use client::ListedOffset;

const _: ListedOffset = ListedOffset { offset: 0, timestamp_ms: -1 };
