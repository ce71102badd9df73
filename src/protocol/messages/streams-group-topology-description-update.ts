import {
  array,
  commonStruct,
  int16,
  int32,
  int8,
  message,
  single,
  string,
  type MessageOf,
} from '../schema.ts';

const TopologyDescriptionNode = commonStruct('TopologyDescriptionNode', '0+', {
  name: string('0+'),
  nodeType: int8('0+'),
  sourceTopics: array('0+', 'string', { entityType: 'topicName' }),
  sinkTopic: string('0+', { entityType: 'topicName', nullable: '0+', default: null }),
  stores: array('0+', 'string'),
  successors: array('0+', 'string'),
});

const TopologyDescriptionSubtopology = commonStruct('TopologyDescriptionSubtopology', '0+', {
  subtopologyId: string('0+'),
  nodes: array('0+', TopologyDescriptionNode),
});

const TopologyDescriptionGlobalStore = commonStruct('TopologyDescriptionGlobalStore', '0+', {
  source: single('0+', TopologyDescriptionNode),
  processor: single('0+', TopologyDescriptionNode),
});

const TopologyDescription = commonStruct('TopologyDescription', '0+', {
  subtopologies: array('0+', TopologyDescriptionSubtopology),
  globalStores: array('0+', TopologyDescriptionGlobalStore),
});

/** Submits the description of a streams application's processor graph (KIP-1331). */
export const StreamsGroupTopologyDescriptionUpdateRequest = message(
  {
    name: 'StreamsGroupTopologyDescriptionUpdateRequest',
    kind: 'request',
    apiKey: 93,
    listeners: ['broker'],
    versions: '0',
    flexible: '0+',
  },
  () => ({
    groupId: string('0+', { entityType: 'groupId' }),
    memberId: string('0+'),
    topologyEpoch: int32('0+'),
    topologyDescription: single('0+', TopologyDescription),
  }),
);
export type StreamsGroupTopologyDescriptionUpdateRequest = MessageOf<
  typeof StreamsGroupTopologyDescriptionUpdateRequest
>;

export const StreamsGroupTopologyDescriptionUpdateResponse = message(
  {
    name: 'StreamsGroupTopologyDescriptionUpdateResponse',
    kind: 'response',
    apiKey: 93,
    versions: '0',
    flexible: '0+',
  },
  () => ({
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
  }),
);
export type StreamsGroupTopologyDescriptionUpdateResponse = MessageOf<
  typeof StreamsGroupTopologyDescriptionUpdateResponse
>;
