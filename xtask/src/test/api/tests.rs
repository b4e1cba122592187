//! Runs the check on two versions of a small workspace, in which `facade` depends on `shared`.

use super::*;

#[derive(Default)]
struct Version<'a> {
    facade: &'a str,
    shared: &'a str,
    /// The `[features]` of `facade`.
    features: &'a str,
}

impl Version<'_> {
    fn snapshot(&self, dir: &Path) -> Result<PathBuf> {
        let facade =
            format!("[dependencies]\nshared.path = '../shared'\n[features]\n{}", self.features);
        for (name, source, rest) in [("facade", self.facade, &*facade), ("shared", self.shared, "")]
        {
            fs::create_dir_all(dir.join(name).join("src"))?;
            fs::write(dir.join(name).join("src/lib.rs"), source)?;
            let manifest = format!("[package]\nname = '{name}'\nedition = '2024'\n{rest}");
            fs::write(dir.join(name).join("Cargo.toml"), manifest)?;
        }
        fs::write(dir.join("Cargo.toml"), "[workspace]\nresolver = '3'\nmembers = ['facade']")?;
        run(cargo().current_dir(dir).args(["generate-lockfile", "--offline", "--quiet"]))?;
        let out = dir.join("snapshot");
        snapshot(cargo_doc().arg("--quiet"), dir, &dir.join("target"), &out)?;
        Ok(out)
    }
}

fn compare(old: &Version<'_>, new: &Version<'_>) -> Result<Vec<String>> {
    let dir = tempfile::tempdir()?;
    breaking_changes(
        &old.snapshot(&dir.path().join("old"))?,
        &new.snapshot(&dir.path().join("new"))?,
    )
}

/// Compares pairs of old and new code, each in the module `m<position>`.
fn compare_cases<'a>(cases: impl Iterator<Item = [&'a str; 2]> + Clone) -> Result<Vec<String>> {
    let [old, new] = [0, 1].map(|version| {
        let modules = cases.clone().enumerate();
        modules
            .map(|(n, case)| format!("pub mod m{n} {{ {} }}\n", case[version]))
            .collect::<String>()
    });
    compare(
        &Version { facade: &old, ..Version::default() },
        &Version { facade: &new, ..Version::default() },
    )
}

/// The old code, the new code, and a part of the expected message.
#[rustfmt::skip]
const BREAKING: &[[&str; 3]] = &[
    ["pub fn f(_: u32) {}", "pub fn f(_: u64) {}", "no longer is `fn(u32) -> ()`; it now is `fn(u64) -> ()`"],
    ["pub fn f(_: u8) {}", "pub fn f(_: u8, _: u8) {}", "no longer is `fn(u8) -> ()`"],
    ["pub fn f() -> Option<u8> { None }", "pub fn f() -> Option<i8> { None }", "Option<u8>`; it now"],
    ["pub struct S; impl S { pub fn f(&self) {} }", "pub struct S; impl S { pub fn f(&mut self) {} }", "S::f: no longer"],
    ["pub struct S { pub a: u8 }", "pub struct S { pub a: u16 }", "S.a: no longer has the type `u8`"],
    ["pub enum E { A(u8) }", "pub enum E { A(u16) }", "E::A.0: no longer has the type `u8`"],
    ["pub const C: u8 = 0;", "pub const C: u16 = 0;", "C: no longer has the type `u8`"],
    ["pub type A = u8; pub fn f(_: A) {}", "pub type A = u16; pub fn f(_: A) {}", "f: no longer is `fn(u8)"],
    ["pub struct A; pub fn f(_: A) {}", "pub struct A; pub struct B; pub fn f(_: B) {}", "f: no longer"],
    ["pub struct A; pub use A as B;", "pub struct A; pub struct B;", "B: no longer is"],
    ["pub fn f() {}", "", "f: removed"],
    ["pub fn f() {}", "#[doc(hidden)] pub fn f() {}", "f: removed"],
    ["mod p { pub struct S; } pub use p::*;", "mod p { pub struct S; }", "S: removed"],
    ["pub struct S { pub a: u8 }", "pub struct S { pub a: u8, pub b: u8 }", "no longer has a struct constructor"],
    ["pub struct S { pub a: u8 }", "pub struct S { pub a: u8, b: u8 }", "no longer has a struct constructor"],
    ["pub struct S;", "#[non_exhaustive] pub struct S;", "no longer has a unit constructor"],
    ["pub struct S(u8);", "pub struct S<T>(T);", "no longer accepts 0 generic arguments"],
    ["#[repr(C)] pub struct S(u8);", "pub struct S(u8);", "no longer has the layout"],
    ["pub enum E { A }", "pub enum E { A, B }", "no longer has exactly the variants [A]"],
    ["pub enum E { A, B }", "pub enum E { B, A }", "A: no longer has the discriminant 0"],
    ["#[derive(Clone)] pub struct S;", "pub struct S;", "impl core::clone::Clone for"],
    ["pub struct S(u8);", "pub struct S(std::rc::Rc<u8>);", "impl core::marker::Send for"],
    ["pub fn f<T>(_: T) {}", "pub fn f<T: Copy>(_: T) {}", "now requires `T0: core::marker::Copy`"],
    ["pub fn f<T: ?Sized>(_: &T) {}", "pub fn f<T>(_: &T) {}", "no longer accepts `T0: ?core::marker::Sized`"],
    ["pub const fn f() {}", "pub fn f() {}", "no longer is const"],
    ["pub fn f() {}", "pub unsafe fn f() {}", "now requires `unsafe`"],
    ["pub fn f() {}", "pub async fn f() {}", "it now is `async fn"],
    ["pub trait T {}", "pub trait T { fn f(&self); }", "now requires an implementation of `f`"],
    ["pub trait T {}", "pub trait T: Send {}", "now requires an implementation of `core::marker::Send`"],
    ["pub trait T {}", "pub trait T { fn f() {} }", "no longer is dyn compatible"],
    ["pub trait T {}", "mod p { pub trait P {} } pub trait T: p::P {}", "no longer can be implemented"],
    ["pub trait T { fn f(&self, _: u8); }", "pub trait T { fn f(&self, _: i8); }", "T::f: no longer"],
    ["pub trait T { type A; } impl T for u8 { type A = u8; }", "pub trait T { type A; } impl T for u8 { type A = i8; }", "no longer has `A = u8`"],
];

#[rustfmt::skip]
const COMPATIBLE: &[[&str; 2]] = &[
    ["", "pub fn f() {} pub struct S;"],
    ["pub fn f(a: u8) {}", "pub const fn f(b: u8) {}"],
    ["pub fn f<'a, A: Copy + Send>(_: &'a A) {}", "pub fn f<B>(_: &B) where B: Send {}"],
    ["pub fn f() -> Result<u8, i8> { Ok(0) }", "pub type R<T, E = i8> = Result<T, E>; pub fn f() -> R<u8> { Ok(0) }"],
    ["pub fn f(_: Vec<u8>) {}", "type Private<T> = std::vec::Vec<T>; pub fn f(_: Private<u8>) {}"],
    ["pub struct S; impl S { pub fn f() -> S { S } }", "pub struct S; impl S { pub fn f() -> Self { S } }"],
    ["pub struct S { pub a: u8, b: u8 }", "#[derive(Clone)] pub struct S { pub c: u8, pub a: u8, d: u16 }"],
    ["#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"],
    ["pub trait T { fn f(&self); }", "pub trait T { fn f(&self) {} fn g(&self) {} }"],
    ["mod p { pub trait P {} } pub trait T: p::P {}", "mod q { pub trait Q {} } pub trait T: q::Q { fn f(&self); }"],
    ["mod p { pub struct A; } pub fn f() -> p::A { p::A }", "pub struct B; pub fn f() -> B { B }"],
    ["#[doc(hidden)] pub fn f() {}", ""],
    ["pub fn f() {}", "#[deprecated] #[doc(hidden)] pub fn f() {}"],
    ["pub struct S; pub fn f(_: S) {}", "mod p { pub struct R; } pub use p::R as S; pub fn f(_: p::R) {}"],
    ["pub struct A; pub struct B; pub fn f(_: B) {}", "pub struct A; pub use A as B; pub fn f(_: A) {}"],
    ["pub mod a { pub fn f() {} }", "pub mod a { pub use super::b::*; } pub mod b { pub use super::a::*; pub fn f() {} }"],
];

#[test]
fn detects_breaking_changes() -> Result<()> {
    let changes = compare_cases(BREAKING.iter().map(|&[old, new, _]| [old, new]))?;
    for (position, [old, new, expected]) in BREAKING.iter().enumerate() {
        let module = format!("facade::m{position}::");
        let reported: Vec<_> = changes.iter().filter(|line| line.contains(&module)).collect();
        assert!(
            reported.iter().any(|line| line.contains(expected)),
            "{old} => {new}: {reported:#?}"
        );
    }
    Ok(())
}

#[test]
fn accepts_compatible_changes() -> Result<()> {
    assert_eq!(compare_cases(COMPATIBLE.iter().copied())?, [""; 0]);
    Ok(())
}

#[test]
fn follows_reexports_into_another_crate() -> Result<()> {
    let items = "#[derive(Clone)] pub struct Value { pub size: u8 }
        impl Value { pub fn kind(&self) -> Kind { Kind::Empty } }
        pub enum Kind { Empty }";
    let rest = "pub trait Encode {} impl Encode for Value {} pub fn parse(_: &Value) {}";
    let old = format!("{items} pub mod text {{ pub fn trim() {{}} }} {rest}");
    let facade = format!("pub use shared::{{Value, all::*, strings as text}}; {rest}");
    let shared = format!(
        "#![doc(hidden)]
        mod private {{ {} }} pub use private::Value;
        pub mod all {{ pub use crate::private::Kind; }}
        pub mod strings {{ pub fn trim() {{}} }}",
        items.replace("size: u8", "size: u16"),
    );
    let changes = compare(
        &Version { facade: &old, shared: "#![doc(hidden)]", features: "" },
        &Version { facade: &facade, shared: &shared, features: "" },
    )?;
    let field = "facade::Value.size: no longer has the type `u8`; it now has the type `u16`";
    assert_eq!(changes, [field]);
    Ok(())
}

#[test]
fn detects_removed_features() -> Result<()> {
    let changes = compare(
        &Version { features: "full = ['a', 'b']\na = []\nb = []", ..Version::default() },
        &Version { features: "full = []\na = []\nc = []", ..Version::default() },
    )?;
    let expected = [
        "feature facade/b: removed",
        "feature facade/full: no longer enables `a`",
        "feature facade/full: no longer enables `b`",
    ];
    assert_eq!(changes, expected);
    Ok(())
}
