// Sets the producer fields of a finished batch, for idempotent producers (KIP-98), which assign the sequence number at
// send time.
#pragma once

#include "protocol/record_batch.h"

namespace moldau::protocol {

// Sets the producer id, producer epoch and base sequence of a complete v2 batch, and updates its CRC.
inline void patch_producer(MutableByteView batch, ProducerId id, ProducerEpoch epoch, int32_t base_sequence) {
  RecordBatchHeader header = read_batch_header(batch);
  header.producer_id = id;
  header.producer_epoch = epoch;
  header.base_sequence = base_sequence;
  write_batch_header(batch, header);
  header.crc = batch_crc(batch);
  write_batch_header(batch, header);
}

}  // namespace moldau::protocol
