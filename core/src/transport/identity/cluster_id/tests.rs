//! The cluster id is found without decoding the response.

use etcd_client::proto::{PbRangeResponse, PbResponseHeader};
use proptest::prelude::*;
use prost::Message;

use super::*;
use crate::transport::http2::grpc::encode_frame;

proptest! {
    #[test]
    fn the_id_is_that_of_the_header_however_the_response_is_split(
        header in prop::option::of((prop_oneof![Just(0), 1..300u64, any::<u64>()], any::<u64>())),
        part_len in 1..40usize,
    ) {
        let expected = header.map_or(0, |(cluster_id, _)| cluster_id);
        let header =
            header.map(|(cluster_id, member_id)| PbResponseHeader { cluster_id, member_id, ..Default::default() });
        let response = PbRangeResponse { header, count: 1, ..Default::default() };
        prop_assert_eq!(from_encoded_response(&response.encode_to_vec()), expected);
        let mut reader = ClusterIdReader::default();
        let ids: Vec<_> =
            encode_frame(&response).unwrap().chunks(part_len).filter_map(|part| reader.read(part)).collect();
        prop_assert_eq!(ids, [expected]);
    }

    #[test]
    fn any_bytes_are_read_in_bounded_memory(parts in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..30), 0..5)) {
        let mut reader = ClusterIdReader::default();
        prop_assert!(parts.iter().filter_map(|part| reader.read(part)).count() <= 1);
        prop_assert!(reader.bytes.len() <= MAX_BYTES_TO_READ);
    }
}
