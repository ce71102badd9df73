import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from '../protocol/messages/add-offsets-to-txn.ts';
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from '../protocol/messages/add-partitions-to-txn.ts';
import { EndTxnRequest, EndTxnResponse } from '../protocol/messages/end-txn.ts';
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from '../protocol/messages/txn-offset-commit.ts';
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../protocol/messages/write-txn-markers.ts';
import { defineCall } from './apis.ts';

export const ADD_PARTITIONS_TO_TXN = defineCall(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse);
export const ADD_OFFSETS_TO_TXN = defineCall(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse);
export const TXN_OFFSET_COMMIT = defineCall(TxnOffsetCommitRequest, TxnOffsetCommitResponse);
export const END_TXN = defineCall(EndTxnRequest, EndTxnResponse);
export const WRITE_TXN_MARKERS = defineCall(WriteTxnMarkersRequest, WriteTxnMarkersResponse);
