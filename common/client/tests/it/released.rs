//! Public items as programs use them. They build structs by literals, so a new field must not compile here.

use client::ListedOffset;

const _: ListedOffset = ListedOffset { offset: 0, timestamp_ms: -1 };
