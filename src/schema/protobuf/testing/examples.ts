/** Schemas that together use the whole language. The unit tests and the comparison with protoc share them. */
import type { ParsedSchema } from '../../format.ts';
import { parseProtobuf } from '../protobuf-schema.ts';

export function parse(text: string, dependencies: Readonly<Record<string, string>> = {}): ParsedSchema {
  return parseProtobuf({ text, dependencies: new Map(Object.entries(dependencies)) });
}

export function proto3(body: string, dependencies: Readonly<Record<string, string>> = {}): ParsedSchema {
  return parse(`syntax = "proto3"; ${body}`, dependencies);
}

/**
 * By file name. Each file can import the others. Nested messages precede maps, because protoc puts a map's
 * entry at the position of its field and the registry puts it last.
 */
export const EXAMPLES: Readonly<Record<string, string>> = {
  'options.proto': `
    syntax = "proto2";
    package acme.options;
    import "google/protobuf/descriptor.proto";
    import public "google/protobuf/any.proto";
    message Rules {
      optional sint64 min = 1;
      repeated string labels = 2;
      optional Rules inner = 3;
      optional Level level = 4;
      optional google.protobuf.Any detail = 5;
      optional float ratio = 6;
      extensions 100 to 200;
    }
    enum Level { LOW = 1; HIGH = 2; }
    extend Rules { optional bytes token = 100; }
    extend google.protobuf.FieldOptions { optional Rules rules = 50000; repeated uint64 marks = 50001; }
    extend google.protobuf.FileOptions { optional string owner = 50000; }
    extend google.protobuf.MethodOptions { optional bool audited = 50000; }
    option (owner) = "caf\\303\\251 " 'é \\u00e9 "\\n"';`,
  'proto2.proto': `
    syntax = "proto2";
    package acme.legacy;
    option optimize_for = CODE_SIZE;
    option java_package = "com.acme";
    message Legacy {
      required int64 id = 1 [default = -9223372036854775808];
      optional uint64 mask = 2 [default = 0xFFFFFFFFFFFFFFFF];
      optional bytes magic = 3 [default = "\\000\\377a\\"\\n"];
      optional string text = 4 [default = "a // b /* c */ é"];
      optional double limit = 5 [default = -inf];
      optional float ratio = 6 [default = 0.25];
      optional Color color = 7 [default = GREEN, deprecated = true];
      repeated sint32 deltas = 8 [packed = true];
      optional int32 octal = 011 [default = 017];
      map<int32, Color> colors = 11;
      repeated group Item = 10 { optional string sku = 1; }
      reserved 20, 30 to 39;
      reserved "old", "older";
      extensions 100 to 199, 1000 to max;
      extend Legacy { optional int32 nested_extension = 101; }
    }
    enum Color {
      option allow_alias = true;
      RED = 0; GREEN = 1; LIME = 1; UNSET = -1;
      reserved 5 to max;
    }
    extend Legacy { repeated string notes = 100; }`,
  'proto3.proto': `
    syntax = "proto3";// comment
    package acme.shop;
    import "options.proto";
    import "google/protobuf/timestamp.proto";
    option (options.owner) = "shop";
    message Order/* comment */{
      message Line { Order parent = 1; Kind kind = 2; enum Kind { GOODS = 0; REFUND = -1; } }
      string order_id = 1 [(options.rules).min = -5, (options.rules).inner.level = HIGH];
      optional int32 count = 2 [json_name = "n", (acme.options.marks) = 1, (acme.options.marks) = 2];
      optional bool _flag = 3;
      map<string, Line> lines_by_sku = 4;
      google . protobuf . Timestamp at = 5;
      google.protobuf.Any extra = 6 [(options.rules) = {
        labels: ["a", "b"] labels: "c"; ratio: 1e-3
        inner < [acme.options.token]: "\\xff" >
        detail { [type.googleapis.com/acme.options.Rules] { min: 1 } }
      }];
      oneof payment { string card = 7; .acme.shop.Order.Line credit = 8; }
    }
    service Orders {
      rpc Place(Order) returns (stream Order.Line) { option (options.audited) = true; }
      rpc Watch(stream Order) returns (Order);
    }`,
  'edition2023.proto': `
    edition = "2023";
    package acme.next;
    option features.field_presence = IMPLICIT;
    message Next {
      int32 implicit = 1;
      int32 explicit = 2 [features.field_presence = EXPLICIT, default = 7];
      repeated int32 expanded = 3 [features.repeated_field_encoding = EXPANDED];
      repeated int32 packed = 4;
      Next child = 5 [features.message_encoding = DELIMITED];
      map<string, string> names = 6 [features.utf8_validation = NONE];
      reserved gone;
      enum Closed { option features.enum_type = CLOSED; ONE = 1; }
    }`,
  'edition2024.proto': `
    edition = "2024";
    package acme.latest;
    import option "options.proto";
    option (acme.options.owner) = "latest";
    export message Shared { string name = 1; }
    local enum Hidden { HIDDEN_UNSPECIFIED = 0; }`,
};
