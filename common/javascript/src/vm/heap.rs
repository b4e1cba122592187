//! The allocator of a VM, which can return all of its memory to an earlier state.
//!
//! QuickJS keeps its whole state in blocks from this allocator. A snapshot copies these blocks and
//! pins them, so that freeing one has no effect. Restoring copies them back to the same addresses,
//! and frees all newer blocks.

use std::alloc::{self, Layout};
use std::cell::RefCell;
use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::ptr;

use rquickjs_sys::{JSMallocFunctions, size_t};

use super::meter::Meter;

/// Their opaque pointer must be a live `RefCell<Heap>`, and their blocks must come from it.
pub(super) const ALLOCATOR: JSMallocFunctions = JSMallocFunctions {
    js_calloc: Some(calloc),
    js_malloc: Some(malloc),
    js_free: Some(free),
    js_realloc: Some(realloc),
    js_malloc_usable_size: Some(usable_size),
};

const PINNED: usize = usize::MAX;

/// Precedes the data of each block, and gives it the alignment of `malloc`.
#[repr(C, align(16))]
struct Header {
    size: usize,
    /// The position in [`Heap::blocks`], or [`PINNED`].
    index: usize,
}

/// An allocation, which is freed on drop.
struct Block {
    header: *mut Header,
    layout: Layout,
}

impl Block {
    fn new(size: usize, index: usize) -> Option<Block> {
        let (layout, _) = Layout::new::<Header>().extend(Layout::array::<u8>(size).ok()?).ok()?;
        // SAFETY: The layout starts with a header, so it is not empty.
        unsafe {
            let header = alloc::alloc(layout).cast::<Header>();
            if header.is_null() {
                alloc::handle_alloc_error(layout);
            }
            header.write(Header { size, index });
            Some(Block { header, layout })
        }
    }

    fn data(&self) -> *mut [MaybeUninit<u8>] {
        let size = self.layout.size() - size_of::<Header>();
        ptr::slice_from_raw_parts_mut(self.header.wrapping_add(1).cast(), size)
    }

    fn set_index(&mut self, index: usize) {
        // SAFETY: The block owns its header.
        unsafe { (*self.header).index = index };
    }
}

impl Drop for Block {
    fn drop(&mut self) {
        // SAFETY: The block was allocated with this layout.
        unsafe { alloc::dealloc(self.header.cast(), self.layout) };
    }
}

#[derive(Default)]
pub(super) struct Heap {
    pub meter: Meter,
    /// The live blocks that are newer than the snapshot.
    blocks: Vec<Block>,
    snapshot: Vec<(Block, Vec<MaybeUninit<u8>>)>,
}

impl Heap {
    /// # Safety
    /// QuickJS must not be running, and there must be no snapshot yet.
    pub(super) unsafe fn take_snapshot(&mut self) {
        for mut block in self.blocks.drain(..) {
            block.set_index(PINNED);
            // SAFETY: Nothing else accesses the data.
            let contents = unsafe { (*block.data()).to_vec() };
            self.snapshot.push((block, contents));
        }
        self.meter = Meter::default();
    }

    /// # Safety
    /// QuickJS must not be running. Values that are newer than the snapshot become invalid.
    pub(super) unsafe fn restore(&mut self) {
        self.blocks.clear();
        for (block, contents) in &self.snapshot {
            // SAFETY: Nothing else accesses the data.
            unsafe { (*block.data()).copy_from_slice(contents) };
        }
        self.meter = Meter::default();
    }

    fn allocate(&mut self, size: usize) -> Option<*mut c_void> {
        self.meter.charge_bytes(size).ok()?;
        let block = Block::new(size, self.blocks.len())?;
        let data = block.data().cast();
        self.blocks.push(block);
        Some(data)
    }

    fn release(&mut self, Header { size, index }: Header) {
        if index == PINNED {
            return;
        }
        self.meter.refund_bytes(size);
        self.blocks.swap_remove(index);
        if let Some(moved) = self.blocks.get_mut(index) {
            moved.set_index(index);
        }
    }
}

/// # Safety
/// `data` must be null, or the data of a live block.
unsafe fn header(data: *const c_void) -> Option<Header> {
    // SAFETY: A header precedes the data in the same allocation.
    (!data.is_null()).then(|| unsafe { data.cast::<Header>().sub(1).read() })
}

unsafe extern "C" fn malloc(heap: *mut c_void, size: size_t) -> *mut c_void {
    // SAFETY: See `ALLOCATOR`.
    let heap = unsafe { &*heap.cast::<RefCell<Heap>>() };
    heap.borrow_mut().allocate(size as usize).unwrap_or(ptr::null_mut())
}

unsafe extern "C" fn calloc(heap: *mut c_void, count: size_t, size: size_t) -> *mut c_void {
    let size = count.saturating_mul(size);
    // SAFETY: See `ALLOCATOR`. The new block has `size` bytes.
    unsafe {
        let data = malloc(heap, size);
        if !data.is_null() {
            data.cast::<u8>().write_bytes(0, size as usize);
        }
        data
    }
}

unsafe extern "C" fn realloc(heap: *mut c_void, old: *mut c_void, size: size_t) -> *mut c_void {
    // SAFETY: See `ALLOCATOR`. The copy fits in both blocks.
    unsafe {
        let new = malloc(heap, size);
        if !new.is_null() && !old.is_null() {
            new.cast::<u8>()
                .copy_from_nonoverlapping(old.cast(), usable_size(old).min(size) as usize);
            free(heap, old);
        }
        new
    }
}

unsafe extern "C" fn free(heap: *mut c_void, data: *mut c_void) {
    // SAFETY: See `ALLOCATOR`.
    unsafe {
        if let Some(header) = header(data) {
            (*heap.cast::<RefCell<Heap>>()).borrow_mut().release(header);
        }
    }
}

unsafe extern "C" fn usable_size(data: *const c_void) -> size_t {
    // SAFETY: See `ALLOCATOR`.
    unsafe { header(data) }.map_or(0, |header| header.size as size_t)
}
