use std::path::Path;

use super::Pem;

#[test]
fn a_relative_path_stays_the_path_of_one_file_and_pem_text_stays_text() {
    let here = std::env::current_dir().unwrap();
    assert_eq!(Pem::from(Path::new("ca.pem")).with_absolute_paths().file(), Some(here.join("ca.pem").as_path()));
    let text = Path::new("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    assert!(matches!(Pem::from(text).with_absolute_paths(), Pem::File(same) if same == text));
}
