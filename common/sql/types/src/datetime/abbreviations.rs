//! Time zone abbreviations, with the meanings that PostgreSQL gives them by default.

use crate::{Error, Result};

const MAX_ABBREVIATION_BYTES: usize = 6;

/// Returns the offset of an abbreviation such as `PST`, ignoring case.
///
/// # Errors
///
/// Rejects an abbreviation whose offset has changed in the past, such as `MSK`.
pub(super) fn offset(name: &str) -> Result<Option<i32>> {
    let mut buffer = [0; MAX_ABBREVIATION_BYTES];
    let Some(upper) = buffer.get_mut(..name.len()) else {
        return Ok(None);
    };
    upper.copy_from_slice(name.as_bytes());
    upper.make_ascii_uppercase();
    let minutes = match &*upper {
        b"HST" | b"TAHT" => -600,
        b"MART" => -570,
        b"AKST" | b"GAMT" => -540,
        b"AKDT" | b"PST" => -480,
        b"MST" | b"PDT" => -420,
        b"CST" | b"GALT" | b"MDT" => -360,
        b"ACT" | b"CDT" | b"COT" | b"EST" | b"PET" => -300,
        b"AMT" | b"AST" | b"BOT" | b"EDT" => -240,
        b"NFT" | b"NST" => -210,
        b"ADT" | b"BRA" | b"BRT" | b"CLST" | b"GFT" | b"PMST" | b"PYST" | b"UYT" | b"WGT" => -180,
        b"NDT" => -150,
        b"BRST" | b"FNT" | b"PMDT" | b"UYST" | b"WGST" => -120,
        b"AZOT" | b"EGT" | b"FNST" => -60,
        b"AZOST" | b"EGST" | b"GMT" | b"UCT" | b"UT" | b"UTC" | b"WET" | b"Z" | b"ZULU" => 0,
        b"BST" | b"CET" | b"MET" | b"MEZ" | b"WAT" | b"WETDST" => 60,
        b"BDST" | b"CEST" | b"CETDST" | b"EET" | b"IST" | b"MEST" | b"MESZ" | b"METDST"
        | b"SAST" => 120,
        b"EAT" | b"EEST" | b"EETDST" | b"FET" | b"IDT" => 180,
        b"IRT" => 210,
        b"MSD" | b"MUT" | b"RET" | b"SCT" => 240,
        b"AFT" => 270,
        b"MUST" | b"MVT" | b"PKT" | b"TFT" | b"TJT" | b"UZT" => 300,
        b"NPT" => 345,
        b"ALMT" | b"BDT" | b"BTT" | b"KGST" | b"PKST" | b"UZST" | b"XJT" | b"YEKST" => 360,
        b"MMT" => 390,
        b"ALMST" | b"CXT" | b"ICT" | b"WAST" => 420,
        b"AWST" | b"BNT" | b"BORT" | b"CCT" | b"HKT" | b"MYT" | b"PHT" | b"WADT" => 480,
        b"ACWST" => 525,
        b"AWSST" | b"JAYT" | b"JST" | b"KST" | b"PWT" | b"ULAST" | b"WDT" => 540,
        b"ACST" | b"CAST" => 570,
        b"AEST" | b"CHUT" | b"DDUT" | b"KDT" | b"LIGT" | b"MPT" | b"PGT" | b"TRUT" | b"YAPT" => 600,
        b"ACDT" | b"ACSST" | b"CADT" | b"LHST" | b"SADT" => 630,
        b"AEDT" | b"AESST" | b"PONT" | b"VUT" => 660,
        b"FJT" | b"GILT" | b"MHT" | b"NZST" | b"NZT" | b"TVT" | b"WAKT" | b"WFT" => 720,
        b"CHAST" => 765,
        b"FJST" | b"NZDT" | b"TOT" => 780,
        b"CHADT" => 825,
        b"AMST" | b"ANAST" | b"ANAT" | b"ARST" | b"ART" | b"AZST" | b"AZT" | b"CKT" | b"CLT"
        | b"DAVT" | b"EASST" | b"EAST" | b"FKST" | b"FKT" | b"GEST" | b"GET" | b"GYT" | b"IOT"
        | b"IRKST" | b"IRKT" | b"KGT" | b"KOST" | b"KRAST" | b"KRAT" | b"LHDT" | b"LINT"
        | b"LKT" | b"MAGST" | b"MAGT" | b"MAWT" | b"MSK" | b"NOVST" | b"NOVT" | b"NUT"
        | b"OMSST" | b"OMST" | b"PETST" | b"PETT" | b"PYT" | b"SGT" | b"TKT" | b"TMT" | b"ULAT"
        | b"VET" | b"VLAST" | b"VLAT" | b"VOLT" | b"YAKST" | b"YAKT" | b"YEKT" => {
            let feature = "a time zone abbreviation whose offset has changed";
            return Err(Error::unsupported(feature, "use an IANA name").with_value(name));
        }
        _ => return Ok(None),
    };
    Ok(Some(minutes * 60))
}
