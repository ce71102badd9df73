/** Describes the JSON record format in the help of `produce` and `consume`. */
export const JSON_HELP = `
JSON record format (one object per line; the output of consume --json is valid
input for produce --json):
  {"key":"k","value":"v","headers":[{"key":"h","value":"x"}],"partition":0,"timestampMs":1767225600000}

  value          a string, an object or array (sent as it is written), or null
                 for a tombstone; the only required field
  valueBase64    a binary record or header value, in Base64; replaces value
  keyBase64      a binary key, in Base64; replaces key
  topic, offset  printed by consume; they do not choose where produce writes
  deliveryCount  printed by consume --share-group and ignored by produce

  With a schema, value and key are nested JSON instead of strings, and consume
  adds valueSchemaId and keySchemaId. Such lines need --schema or --key-schema.`;
