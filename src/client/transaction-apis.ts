import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from '../protocol/messages/add-offsets-to-txn.ts';
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from '../protocol/messages/add-partitions-to-txn.ts';
import { EndTxnRequest, EndTxnResponse } from '../protocol/messages/end-txn.ts';
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from '../protocol/messages/txn-offset-commit.ts';
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../protocol/messages/write-txn-markers.ts';
import { callOf } from './apis.ts';

export const ADD_PARTITIONS_TO_TXN = callOf(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse);
export const ADD_OFFSETS_TO_TXN = callOf(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse);
export const TXN_OFFSET_COMMIT = callOf(TxnOffsetCommitRequest, TxnOffsetCommitResponse);
export const END_TXN = callOf(EndTxnRequest, EndTxnResponse);
export const WRITE_TXN_MARKERS = callOf(WriteTxnMarkersRequest, WriteTxnMarkersResponse);
