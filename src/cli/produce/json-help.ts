/** Describes the JSON record format in the help of `produce` and `consume`. */
export const JSON_HELP = `
Records as JSON, one in a line; what consume --json prints, produce --json takes back unchanged:
  {"key":"k","value":"v","headers":[{"key":"h","value":"x"}],"partition":0,"timestampMs":1767225600000}
  value          text, or null for a tombstone; only this field must be there
  valueBase64    in place of value for bytes that are not UTF-8; also keyBase64, and valueBase64 in headers
  topic, offset  where the record was read; produce passes them over`;
