//! The tables of `pg_catalog` that describe relations.

use sql_expr::environment::Environment;
use sql_types::Result;

use super::builtins::{BTREE, HEAP, operator_class};
use super::tables;
use crate::classes::{Class, ClassKind, Classes, Column, Key, USER_OID, schema_oid};
use crate::snapshot::Snapshot;
use crate::types::TypeInfo;

const PG_CLASS: u32 = 1259;

tables! {
    pg_catalog.pg_class = 1259 for class in classes {
        oid: oid = class.oid,
        relname: name = class.name.as_str(),
        relnamespace: oid = schema_oid(class.schema),
        reltype: oid = 0,
        reloftype: oid = 0,
        relowner: oid = USER_OID,
        relam: oid = access_method(class),
        relfilenode: oid = 0,
        reltablespace: oid = 0,
        relpages: int4 = 0,
        reltuples: float4 = -1.0,
        relallvisible: int4 = 0,
        reltoastrelid: oid = 0,
        relhasindex: bool = class.key.is_some(),
        relisshared: bool = false,
        relpersistence: char = 'p',
        relkind: char = relkind(class),
        relnatts: int2 = count(&class.columns),
        relchecks: int2 = 0,
        relhasrules: bool = false,
        relhastriggers: bool = false,
        relhassubclass: bool = false,
        relrowsecurity: bool = false,
        relforcerowsecurity: bool = false,
        relispopulated: bool = true,
        relreplident: char = if matches!(class.kind, ClassKind::Topic(_)) { 'd' } else { 'n' },
        relispartition: bool = false,
        relrewrite: oid = 0,
        relfrozenxid: oid = 0,
        relminmxid: oid = 0,
        relacl: _text,
        reloptions: _text,
        relpartbound: text,
    }

    pg_catalog.pg_attribute = 1249 for (class, column, ty) in columns {
        attrelid: oid = class.oid,
        attname: name = column.field.name.as_str(),
        atttypid: oid = ty.oid,
        attstattarget: int4 = -1,
        attlen: int2 = ty.length,
        attnum: int2 = column.number,
        attndims: int4 = i32::from(ty.is_array()),
        attcacheoff: int4 = -1,
        atttypmod: int4 = column.field.ty.typmod(column.field.modifier),
        attbyval: bool = ty.is_by_value(),
        attalign: char = ty.alignment(),
        attstorage: char = ty.storage(),
        attcompression: char = '\0',
        attnotnull: bool = column.is_not_null,
        atthasdef: bool = false,
        atthasmissing: bool = false,
        attidentity: char = '\0',
        attgenerated: char = '\0',
        attisdropped: bool = false,
        attislocal: bool = true,
        attinhcount: int4 = 0,
        attcollation: oid = ty.collation(),
        attacl: _text,
        attoptions: _text,
        attfdwoptions: _text,
        attmissingval: _text,
    }

    pg_catalog.pg_index = 2610 for (class, key) in keys {
        indexrelid: oid = key.oid,
        indrelid: oid = class.oid,
        indnatts: int2 = count(&key.columns),
        indnkeyatts: int2 = count(&key.columns),
        indisunique: bool = true,
        indnullsnotdistinct: bool = false,
        indisprimary: bool = true,
        indisexclusion: bool = false,
        indimmediate: bool = true,
        indisclustered: bool = false,
        indisvalid: bool = true,
        indcheckxmin: bool = false,
        indisready: bool = true,
        indislive: bool = true,
        indisreplident: bool = false,
        indkey: int2vector = key.columns.iter().map(|column| column.number),
        indcollation: oidvector = key_types(key).map(|ty| ty.collation()),
        indclass: oidvector = key_types(key).map(|ty| operator_class(&ty)),
        indoption: int2vector = key.columns.iter().map(|_| 0),
        indexprs: text,
        indpred: text,
    }

    pg_catalog.pg_constraint = 2606 for (class, key) in keys {
        oid: oid = key.oid,
        conname: name = key.name.as_str(),
        connamespace: oid = schema_oid(class.schema),
        contype: char = 'p',
        condeferrable: bool = false,
        condeferred: bool = false,
        convalidated: bool = true,
        conrelid: oid = class.oid,
        contypid: oid = 0,
        conindid: oid = key.oid,
        conparentid: oid = 0,
        confrelid: oid = 0,
        confupdtype: char = ' ',
        confdeltype: char = ' ',
        confmatchtype: char = ' ',
        conislocal: bool = true,
        coninhcount: int4 = 0,
        connoinherit: bool = true,
        conkey: _int2 = key.columns.iter().map(|column| column.number),
        confkey: _int2,
        conpfeqop: _oid,
        conppeqop: _oid,
        conffeqop: _oid,
        confdelsetcols: _int2,
        conexclop: _oid,
        conbin: text,
    }

    pg_catalog.pg_description = 2609 for class in topics {
        objoid: oid = class.oid,
        classoid: oid = PG_CLASS,
        objsubid: int4 = 0,
        description: text = class.comment(),
    }

    pg_catalog.pg_tables = 12033 for (class, owner) in owned_tables {
        schemaname: name = class.schema,
        tablename: name = class.name.as_str(),
        tableowner: name = owner,
        tablespace: name,
        hasindexes: bool = class.key.is_some(),
        hasrules: bool = false,
        hastriggers: bool = false,
        rowsecurity: bool = false,
    }

    pg_catalog.pg_views = 12028 for (class, owner) in owned_views {
        schemaname: name = class.schema,
        viewname: name = class.name.as_str(),
        viewowner: name = owner,
        definition: text,
    }

    pg_catalog.pg_indexes = 12043 for (class, key, definition) in indexes {
        schemaname: name = class.schema,
        tablename: name = class.name.as_str(),
        indexname: name = key.name.as_str(),
        tablespace: name,
        indexdef: text = definition,
    }

    // The catalog has no statistics.
    pg_catalog.pg_stat_user_tables = 12161 for class in topics {
        relid: oid = class.oid,
        schemaname: name = class.schema,
        relname: name = class.name.as_str(),
        seq_scan: int8,
        seq_tup_read: int8,
        idx_scan: int8,
        idx_tup_fetch: int8,
        n_tup_ins: int8,
        n_tup_upd: int8,
        n_tup_del: int8,
        n_tup_hot_upd: int8,
        n_live_tup: int8,
        n_dead_tup: int8,
        n_mod_since_analyze: int8,
        n_ins_since_vacuum: int8,
        last_vacuum: timestamptz,
        last_autovacuum: timestamptz,
        last_analyze: timestamptz,
        last_autoanalyze: timestamptz,
        vacuum_count: int8,
        autovacuum_count: int8,
        analyze_count: int8,
        autoanalyze_count: int8,
    }
}

pub(super) fn classes(snapshot: &Snapshot) -> Result<impl Iterator<Item = &Class>> {
    Ok(snapshot.topics()?.iter().chain(Classes::system().iter()))
}

pub(super) fn topics(snapshot: &Snapshot) -> Result<impl Iterator<Item = &Class>> {
    Ok(snapshot.topics()?.iter().filter(|class| class.is_table()))
}

pub(super) fn columns(
    snapshot: &Snapshot,
) -> Result<impl Iterator<Item = (&Class, &Column, TypeInfo)>> {
    Ok(classes(snapshot)?.flat_map(|class| {
        class.columns.iter().map(move |column| (class, column, TypeInfo::of(&column.field.ty)))
    }))
}

pub(super) fn keys(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &Key)>> {
    Ok(topics(snapshot)?.filter_map(|class| Some((class, class.key.as_ref()?))))
}

fn indexes(snapshot: &Snapshot) -> Result<Vec<(&Class, &Key, Option<String>)>> {
    let indexes = keys(snapshot)?.map(|(class, key)| {
        let definition = snapshot.primary_key(key.oid)?.map(|key| key.index_definition(true));
        Ok((class, key, definition))
    });
    indexes.collect()
}

fn owned_tables(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &str)>> {
    Ok(classes(snapshot)?.filter(|class| class.is_table()).map(|class| (class, snapshot.user())))
}

fn owned_views(snapshot: &Snapshot) -> Result<impl Iterator<Item = (&Class, &str)>> {
    let views = Classes::system().iter().filter(|class| !class.is_table());
    Ok(views.map(|class| (class, snapshot.user())))
}

fn key_types(key: &Key) -> impl Iterator<Item = TypeInfo> {
    key.columns.iter().map(|column| TypeInfo::of(&column.field.ty))
}

fn count(columns: &[Column]) -> i16 {
    columns.len().try_into().unwrap_or(i16::MAX)
}

fn relkind(class: &Class) -> char {
    match class.kind {
        ClassKind::Topic(_) | ClassKind::SystemTable => 'r',
        ClassKind::Index(_) => 'i',
        ClassKind::SystemView => 'v',
    }
}

fn access_method(class: &Class) -> u32 {
    match class.kind {
        ClassKind::Topic(_) | ClassKind::SystemTable => HEAP,
        ClassKind::Index(_) => BTREE,
        ClassKind::SystemView => 0,
    }
}
