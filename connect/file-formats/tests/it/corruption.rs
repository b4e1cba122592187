//! Corrupt files and resource exhaustion.

use bytes::Bytes;
use connect_file_formats::{FileError, Next};
use parquet::basic::Encoding;
use parquet::file::properties::WriterVersion;

use crate::parquet::foreign;
use crate::parsers;
use crate::support::{CODECS, GZIP, format, random_values, write};

#[test]
fn mutated_files_never_panic() {
    let all =
        CODECS.into_iter().chain([("JsonFormat", GZIP.0, GZIP.1), ("JsonFormat", GZIP.0, "none")]);
    let mut files: Vec<_> = (0..)
        .zip(all)
        .map(|(seed, (class, key, codec))| {
            (write(&format(class, &[(key, codec)]), &random_values(seed, 8), 5), class)
        })
        .collect();
    let delta = foreign(
        "repeated binary a (UTF8);",
        1,
        Encoding::DELTA_BYTE_ARRAY,
        WriterVersion::PARQUET_2_0,
    );
    files.push((delta, "Parquet"));
    let mut rng = fastrand::Rng::with_seed(1);
    for (file, class) in files {
        let mut errors = 0;
        for _ in 0..400 {
            let mut changed = file.to_vec();
            let index = rng.usize(..changed.len());
            match rng.u8(..3) {
                0 => changed[index] = rng.u8(..),
                1 => changed[index] ^= 1 << rng.u8(..8),
                // Turns any number at this position into a very large one.
                _ => changed.iter_mut().skip(index).take(4).for_each(|byte| *byte = 0xfe),
            }
            errors += usize::from(!parsers::file(class, &changed));
        }
        assert!(errors > 40, "{errors} errors with {class}");
    }
}

#[test]
fn rejects_truncated_file() {
    for class in ["AvroFormat", "ParquetFormat", "JsonFormat"] {
        let format = format(class, &[GZIP]);
        let file = write(&format, &random_values(3, 4), 4);
        // An Avro file may end after its header.
        let valid = (2..file.len()).filter(|end| format.read_all(&file.slice(..end)).is_ok());
        assert_eq!(valid.count(), usize::from(class == "AvroFormat"), "{class}");
    }
}

#[test]
fn rejects_deeply_nested_schema() {
    let count = 100_000u32;
    // Field 2 is a list of structs, each with the name "a" and one child.
    let mut footer =
        vec![0x29, 0xfc, count as u8 | 0x80, (count >> 7) as u8 | 0x80, (count >> 14) as u8];
    footer.extend([0x48, 1, b'a', 0x15, 2, 0].repeat(count as usize));
    footer.push(0);
    let file = [&b"PAR1"[..], &footer, &(footer.len() as u32).to_le_bytes(), b"PAR1"].concat();
    let error = format("Parquet", &[]).read_all(&file.into()).unwrap_err();
    assert!(error.to_string().contains("more than 129 levels"), "{error}");
}

#[test]
fn rejects_decompression_bomb() {
    let format = format("Avro", &[("avro.codec", "zstandard")]);
    let mut file = format.writer(None).unwrap().finish().unwrap().to_vec();
    let marker = file[file.len() - 16..].to_vec();
    file.push(2);
    connect_formats::avro::put_bytes(
        &mut file,
        &zstd::bulk::compress(&vec![0; 1 << 20], 1).unwrap().repeat(65),
    );
    file.extend(marker);
    let reason = "a decompressed block is larger than 64 MiB".to_owned();
    assert_eq!(format.read_all(&file.into()), Err(FileError::Unsupported(reason)));
}

#[test]
fn reader_repeats_request_and_rejects_other_bytes() {
    let mut reader = format("Json", &[]).reader(4);
    assert_eq!([reader.read(), reader.read()], [Ok(Next::Needs(0..4)), Ok(Next::Needs(0..4))]);
    reader.supply(Bytes::from_static(b"1\n"));
    assert!(reader.read().is_err() && reader.read().is_err());
}
