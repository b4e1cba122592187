//! The tables that tools read, but that have no rows here.

use super::tables;

tables! {
    pg_catalog.pg_aggregate = 2600 {
        aggfnoid: regproc, aggkind: char, aggnumdirectargs: int2, aggtransfn: regproc,
        aggfinalfn: regproc, aggcombinefn: regproc, aggserialfn: regproc, aggdeserialfn: regproc,
        aggmtransfn: regproc, aggminvtransfn: regproc, aggmfinalfn: regproc, aggfinalextra: bool,
        aggmfinalextra: bool, aggfinalmodify: char, aggmfinalmodify: char, aggsortop: oid,
        aggtranstype: oid, aggtransspace: int4, aggmtranstype: oid, aggmtransspace: int4,
        agginitval: text, aggminitval: text,
    }

    pg_catalog.pg_attrdef = 2604 {
        oid: oid, adrelid: oid, adnum: int2, adbin: text,
    }

    pg_catalog.pg_auth_members = 1261 {
        roleid: oid, member: oid, grantor: oid, admin_option: bool,
    }

    pg_catalog.pg_available_extensions = 12081 {
        name: name, default_version: text, installed_version: text, comment: text,
    }

    pg_catalog.pg_cast = 2605 {
        oid: oid, castsource: oid, casttarget: oid, castfunc: oid, castcontext: char,
        castmethod: char,
    }

    pg_catalog.pg_conversion = 2607 {
        oid: oid, conname: name, connamespace: oid, conowner: oid, conforencoding: int4,
        contoencoding: int4, conproc: regproc, condefault: bool,
    }

    pg_catalog.pg_db_role_setting = 2964 {
        setdatabase: oid, setrole: oid, setconfig: _text,
    }

    pg_catalog.pg_default_acl = 826 {
        oid: oid, defaclrole: oid, defaclnamespace: oid, defaclobjtype: char, defaclacl: _text,
    }

    pg_catalog.pg_depend = 2608 {
        classid: oid, objid: oid, objsubid: int4, refclassid: oid, refobjid: oid, refobjsubid: int4,
        deptype: char,
    }

    pg_catalog.pg_enum = 3501 {
        oid: oid, enumtypid: oid, enumsortorder: float4, enumlabel: name,
    }

    pg_catalog.pg_event_trigger = 3466 {
        oid: oid, evtname: name, evtevent: name, evtowner: oid, evtfoid: oid, evtenabled: char,
        evttags: _text,
    }

    pg_catalog.pg_extension = 3079 {
        oid: oid, extname: name, extowner: oid, extnamespace: oid, extrelocatable: bool,
        extversion: text, extconfig: _oid, extcondition: _text,
    }

    pg_catalog.pg_foreign_data_wrapper = 2328 {
        oid: oid, fdwname: name, fdwowner: oid, fdwhandler: oid, fdwvalidator: oid, fdwacl: _text,
        fdwoptions: _text,
    }

    pg_catalog.pg_foreign_server = 1417 {
        oid: oid, srvname: name, srvowner: oid, srvfdw: oid, srvtype: text, srvversion: text,
        srvacl: _text, srvoptions: _text,
    }

    pg_catalog.pg_foreign_table = 3118 {
        ftrelid: oid, ftserver: oid, ftoptions: _text,
    }

    pg_catalog.pg_inherits = 2611 {
        inhrelid: oid, inhparent: oid, inhseqno: int4, inhdetachpending: bool,
    }

    pg_catalog.pg_matviews = 12038 {
        schemaname: name, matviewname: name, matviewowner: name, tablespace: name, hasindexes: bool,
        ispopulated: bool, definition: text,
    }

    pg_catalog.pg_operator = 2617 {
        oid: oid, oprname: name, oprnamespace: oid, oprowner: oid, oprkind: char, oprcanmerge: bool,
        oprcanhash: bool, oprleft: oid, oprright: oid, oprresult: oid, oprcom: oid, oprnegate: oid,
        oprcode: regproc, oprrest: regproc, oprjoin: regproc,
    }

    pg_catalog.pg_opfamily = 2753 {
        oid: oid, opfmethod: oid, opfname: name, opfnamespace: oid, opfowner: oid,
    }

    pg_catalog.pg_partitioned_table = 3350 {
        partrelid: oid, partstrat: char, partnatts: int2, partdefid: oid, partattrs: int2vector,
        partclass: oidvector, partcollation: oidvector, partexprs: text,
    }

    pg_catalog.pg_policies = 12018 {
        schemaname: name, tablename: name, policyname: name, permissive: text, roles: _name,
        cmd: text, qual: text, with_check: text,
    }

    pg_catalog.pg_policy = 3256 {
        oid: oid, polname: name, polrelid: oid, polcmd: char, polpermissive: bool, polroles: _oid,
        polqual: text, polwithcheck: text,
    }

    pg_catalog.pg_publication = 6104 {
        oid: oid, pubname: name, pubowner: oid, puballtables: bool, pubinsert: bool,
        pubupdate: bool, pubdelete: bool, pubtruncate: bool, pubviaroot: bool,
    }

    pg_catalog.pg_publication_namespace = 6237 {
        oid: oid, pnpubid: oid, pnnspid: oid,
    }

    pg_catalog.pg_publication_rel = 6106 {
        oid: oid, prpubid: oid, prrelid: oid, prqual: text, prattrs: int2vector,
    }

    pg_catalog.pg_range = 3541 {
        rngtypid: oid, rngsubtype: oid, rngmultitypid: oid, rngcollation: oid, rngsubopc: oid,
        rngcanonical: regproc, rngsubdiff: regproc,
    }

    pg_catalog.pg_replication_slots = 12257 {
        slot_name: name, plugin: name, slot_type: text, datoid: oid, database: name,
        temporary: bool, active: bool, active_pid: int4, xmin: oid, catalog_xmin: oid,
        restart_lsn: text, confirmed_flush_lsn: text, wal_status: text, safe_wal_size: int8,
        two_phase: bool,
    }

    pg_catalog.pg_rewrite = 2618 {
        oid: oid, rulename: name, ev_class: oid, ev_type: char, ev_enabled: char, is_instead: bool,
        ev_qual: text, ev_action: text,
    }

    pg_catalog.pg_rules = 12023 {
        schemaname: name, tablename: name, rulename: name, definition: text,
    }

    pg_catalog.pg_sequence = 2224 {
        seqrelid: oid, seqtypid: oid, seqstart: int8, seqincrement: int8, seqmax: int8,
        seqmin: int8, seqcache: int8, seqcycle: bool,
    }

    pg_catalog.pg_sequences = 12048 {
        schemaname: name, sequencename: name, sequenceowner: name, data_type: regtype,
        start_value: int8, min_value: int8, max_value: int8, increment_by: int8, cycle: bool,
        cache_size: int8, last_value: int8,
    }

    pg_catalog.pg_shdescription = 2396 {
        objoid: oid, classoid: oid, description: text,
    }

    pg_catalog.pg_statistic_ext = 3381 {
        oid: oid, stxrelid: oid, stxname: name, stxnamespace: oid, stxowner: oid,
        stxstattarget: int4, stxkeys: int2vector, stxkind: _char, stxexprs: text,
    }

    pg_catalog.pg_stats = 12053 {
        schemaname: name, tablename: name, attname: name, inherited: bool, null_frac: float4,
        avg_width: int4, n_distinct: float4, most_common_vals: _text, most_common_freqs: _float4,
        histogram_bounds: _text, correlation: float4, most_common_elems: _text,
        most_common_elem_freqs: _float4, elem_count_histogram: _float4,
    }

    pg_catalog.pg_subscription = 6100 {
        oid: oid, subdbid: oid, subskiplsn: text, subname: name, subowner: oid, subenabled: bool,
        subbinary: bool, substream: bool, subtwophasestate: char, subdisableonerr: bool,
        subconninfo: text, subslotname: name, subsynccommit: text, subpublications: _text,
    }

    pg_catalog.pg_trigger = 2620 {
        oid: oid, tgrelid: oid, tgparentid: oid, tgname: name, tgfoid: oid, tgtype: int2,
        tgenabled: char, tgisinternal: bool, tgconstrrelid: oid, tgconstrindid: oid,
        tgconstraint: oid, tgdeferrable: bool, tginitdeferred: bool, tgnargs: int2,
        tgattr: int2vector, tgargs: bytea, tgqual: text, tgoldtable: name, tgnewtable: name,
    }

    information_schema.check_constraints = 13260 {
        constraint_catalog: name, constraint_schema: name, constraint_name: name,
        check_clause: varchar,
    }

    information_schema.domains = 13320 {
        domain_catalog: name, domain_schema: name, domain_name: name, data_type: varchar,
        character_maximum_length: int4, character_octet_length: int4, character_set_catalog: name,
        character_set_schema: name, character_set_name: name, collation_catalog: name,
        collation_schema: name, collation_name: name, numeric_precision: int4,
        numeric_precision_radix: int4, numeric_scale: int4, datetime_precision: int4,
        interval_type: varchar, interval_precision: int4, domain_default: varchar,
        udt_catalog: name, udt_schema: name, udt_name: name, scope_catalog: name,
        scope_schema: name, scope_name: name, maximum_cardinality: int4, dtd_identifier: name,
    }

    information_schema.referential_constraints = 13339 {
        constraint_catalog: name, constraint_schema: name, constraint_name: name,
        unique_constraint_catalog: name, unique_constraint_schema: name,
        unique_constraint_name: name, match_option: varchar, update_rule: varchar,
        delete_rule: varchar,
    }

    information_schema.sequences = 13386 {
        sequence_catalog: name, sequence_schema: name, sequence_name: name, data_type: varchar,
        numeric_precision: int4, numeric_precision_radix: int4, numeric_scale: int4,
        start_value: varchar, minimum_value: varchar, maximum_value: varchar, increment: varchar,
        cycle_option: varchar,
    }

    information_schema.triggers = 13440 {
        trigger_catalog: name, trigger_schema: name, trigger_name: name,
        event_manipulation: varchar, event_object_catalog: name, event_object_schema: name,
        event_object_table: name, action_order: int4, action_condition: varchar,
        action_statement: varchar, action_orientation: varchar, action_timing: varchar,
        action_reference_old_table: name, action_reference_new_table: name,
        action_reference_old_row: name, action_reference_new_row: name, created: timestamptz,
    }

    information_schema.views = 13483 {
        table_catalog: name, table_schema: name, table_name: name, view_definition: varchar,
        check_option: varchar, is_updatable: varchar, is_insertable_into: varchar,
        is_trigger_updatable: varchar, is_trigger_deletable: varchar,
        is_trigger_insertable_into: varchar,
    }

    information_schema.parameters = 13334 {
        specific_catalog: name, specific_schema: name, specific_name: name, ordinal_position: int4,
        parameter_mode: varchar, is_result: varchar, as_locator: varchar, parameter_name: name,
        data_type: varchar, character_maximum_length: int4, character_octet_length: int4,
        character_set_catalog: name, character_set_schema: name, character_set_name: name,
        collation_catalog: name, collation_schema: name, collation_name: name,
        numeric_precision: int4, numeric_precision_radix: int4, numeric_scale: int4,
        datetime_precision: int4, interval_type: varchar, interval_precision: int4,
        udt_catalog: name, udt_schema: name, udt_name: name, scope_catalog: name,
        scope_schema: name, scope_name: name, maximum_cardinality: int4, dtd_identifier: name,
        parameter_default: varchar,
    }

    information_schema.routines = 13377 {
        specific_catalog: name, specific_schema: name, specific_name: name, routine_catalog: name,
        routine_schema: name, routine_name: name, routine_type: varchar, module_catalog: name,
        module_schema: name, module_name: name, udt_catalog: name, udt_schema: name, udt_name: name,
        data_type: varchar, character_maximum_length: int4, character_octet_length: int4,
        character_set_catalog: name, character_set_schema: name, character_set_name: name,
        collation_catalog: name, collation_schema: name, collation_name: name,
        numeric_precision: int4, numeric_precision_radix: int4, numeric_scale: int4,
        datetime_precision: int4, interval_type: varchar, interval_precision: int4,
        type_udt_catalog: name, type_udt_schema: name, type_udt_name: name, scope_catalog: name,
        scope_schema: name, scope_name: name, maximum_cardinality: int4, dtd_identifier: name,
        routine_body: varchar, routine_definition: varchar, external_name: varchar,
        external_language: varchar, parameter_style: varchar, is_deterministic: varchar,
        sql_data_access: varchar, is_null_call: varchar, sql_path: varchar,
        schema_level_routine: varchar, max_dynamic_result_sets: int4, is_user_defined_cast: varchar,
        is_implicitly_invocable: varchar, security_type: varchar, to_sql_specific_catalog: name,
        to_sql_specific_schema: name, to_sql_specific_name: name, as_locator: varchar,
        created: timestamptz, last_altered: timestamptz, new_savepoint_level: varchar,
        is_udt_dependent: varchar, result_cast_from_data_type: varchar,
        result_cast_as_locator: varchar, result_cast_char_max_length: int4,
        result_cast_char_octet_length: int4, result_cast_char_set_catalog: name,
        result_cast_char_set_schema: name, result_cast_char_set_name: name,
        result_cast_collation_catalog: name, result_cast_collation_schema: name,
        result_cast_collation_name: name, result_cast_numeric_precision: int4,
        result_cast_numeric_precision_radix: int4, result_cast_numeric_scale: int4,
        result_cast_datetime_precision: int4, result_cast_interval_type: varchar,
        result_cast_interval_precision: int4, result_cast_type_udt_catalog: name,
        result_cast_type_udt_schema: name, result_cast_type_udt_name: name,
        result_cast_scope_catalog: name, result_cast_scope_schema: name,
        result_cast_scope_name: name, result_cast_maximum_cardinality: int4,
        result_cast_dtd_identifier: name,
    }
}
