mod trust;

use std::path::Path;

use super::Pem;

#[test]
fn a_relative_path_is_made_absolute_and_pem_text_given_as_a_path_is_unchanged() {
    let here = std::env::current_dir().unwrap();
    assert_eq!(Pem::from(Path::new("ca.pem")).with_absolute_paths().file(), Some(here.join("ca.pem").as_path()));
    let text = Path::new("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    assert!(matches!(Pem::from(text).with_absolute_paths(), Pem::File(same) if same == text));
}

#[test]
fn a_byte_order_mark_is_skipped_and_a_pipe_without_a_writer_does_not_block() {
    let directory = tempfile::tempdir().unwrap();
    let (file, pipe) = (directory.path().join("file"), directory.path().join("pipe"));
    std::fs::write(&file, "\u{feff}-----BEGIN").unwrap();
    assert_eq!(*Pem::File(file).read().unwrap(), b"-----BEGIN");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    assert!(Pem::File(pipe).read().unwrap_err().contains("the pipe is empty"));
}

#[test]
fn every_certificate_of_concatenated_files_is_read() {
    let one = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";
    let bundle = format!("{one}{one}\n\u{feff}{one}\u{feff}{one}\n");
    assert_eq!(super::pem::certificates(bundle.as_bytes()).unwrap().len(), 4);
}

#[test]
fn a_string_is_a_path_unless_it_is_pem_text() {
    for pem in [Pem::from("ca.pem"), Pem::from("ca.pem".to_owned()), Pem::from(&Path::new("ca.pem").to_owned())] {
        assert_eq!(pem.file(), Some(Path::new("ca.pem")));
    }
    let text = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    assert_eq!(*Pem::from(text).read().unwrap(), text.as_bytes());
}

#[test]
fn an_encrypted_key_is_called_encrypted() {
    let refusal = |label: &str, headers: &str| {
        let key = format!("-----BEGIN {label}-----\n{headers}AAAA\n-----END {label}-----\n");
        super::pem::private_key(key.as_bytes()).unwrap_err()
    };
    assert!(refusal("ENCRYPTED PRIVATE KEY", "").contains("is encrypted"));
    assert!(
        refusal("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n").contains("is encrypted")
    );
    assert!(!refusal("CERTIFICATE", "").contains("encrypted"));
}
