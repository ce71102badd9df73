/** The files that a schema can import without a reference: Confluent's set, and protoc's own options. */
import type { IEnum, IField, IType } from 'protobufjs';
import descriptorJson from 'protobufjs/google/protobuf/descriptor.json' with { type: 'json' };
import {
  type Declarations,
  emptyFile,
  emptyMessage,
  type FileNode,
  type Label,
  plainField,
} from './syntax/ast.ts';
import { parseProtoText } from './syntax/parser.ts';

export const META_PATH = 'confluent/meta.proto';
const DESCRIPTOR_PATH = 'google/protobuf/descriptor.proto';

const WRAPPED_TYPES = ['Double', 'Float', 'Int64', 'UInt64', 'Int32', 'UInt32', 'Bool', 'String', 'Bytes'];
export const WRAPPER_NAMES = WRAPPED_TYPES.map((name) => `google.protobuf.${name}Value`);

/** Every file is proto3, and its directory is its package. */
const SOURCES: Readonly<Record<string, string>> = {
  'google/protobuf/any.proto': message('Any', 'string type_url, bytes value'),
  'google/protobuf/api.proto': `
    import "google/protobuf/source_context.proto"; import "google/protobuf/type.proto";
    message Api {
      string name = 1; repeated Method methods = 2; repeated Option options = 3; string version = 4;
      SourceContext source_context = 5; repeated Mixin mixins = 6; Syntax syntax = 7; string edition = 8;
    }
    message Method {
      string name = 1; string request_type_url = 2; bool request_streaming = 3; string response_type_url = 4;
      bool response_streaming = 5; repeated Option options = 6; Syntax syntax = 7; string edition = 8;
    }
    ${message('Mixin', 'string name, string root')}`,
  'google/protobuf/duration.proto': message('Duration', 'int64 seconds, int32 nanos'),
  'google/protobuf/empty.proto': 'message Empty {}',
  'google/protobuf/field_mask.proto': message('FieldMask', 'repeated string paths'),
  'google/protobuf/source_context.proto': message('SourceContext', 'string file_name'),
  'google/protobuf/struct.proto': `
    ${message('Struct', 'map<string,Value> fields')}
    message Value {
      oneof kind {
        NullValue null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4;
        Struct struct_value = 5; ListValue list_value = 6;
      }
    }
    ${message('ListValue', 'repeated Value values')}
    ${enumeration('NullValue', 'NULL_VALUE')}`,
  'google/protobuf/timestamp.proto': message('Timestamp', 'int64 seconds, int32 nanos'),
  'google/protobuf/type.proto': `
    import "google/protobuf/any.proto"; import "google/protobuf/source_context.proto";
    message Type {
      string name = 1; repeated Field fields = 2; repeated string oneofs = 3; repeated Option options = 4;
      SourceContext source_context = 5; Syntax syntax = 6; string edition = 7;
    }
    message Field {
      Kind kind = 1; Cardinality cardinality = 2; int32 number = 3; string name = 4; string type_url = 6;
      int32 oneof_index = 7; bool packed = 8; repeated Option options = 9; string json_name = 10;
      string default_value = 11;
      ${enumeration(
        'Kind',
        `UNKNOWN DOUBLE FLOAT INT64 UINT64 INT32 FIXED64 FIXED32 BOOL STRING GROUP MESSAGE BYTES UINT32 ENUM
         SFIXED32 SFIXED64 SINT32 SINT64`,
        'TYPE_',
      )}
      ${enumeration('Cardinality', 'UNKNOWN OPTIONAL REQUIRED REPEATED', 'CARDINALITY_')}
    }
    message Enum {
      string name = 1; repeated EnumValue enumvalue = 2; repeated Option options = 3;
      SourceContext source_context = 4; Syntax syntax = 5; string edition = 6;
    }
    ${message('EnumValue', 'string name, int32 number, repeated Option options')}
    ${message('Option', 'string name, Any value')}
    ${enumeration('Syntax', 'PROTO2 PROTO3 EDITIONS', 'SYNTAX_')}`,
  'google/protobuf/wrappers.proto': WRAPPED_TYPES.map((name) =>
    message(`${name}Value`, `${name.toLowerCase()} value`),
  ).join(''),

  'google/type/calendar_period.proto': enumeration(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  'google/type/color.proto': `
    import "google/protobuf/wrappers.proto";
    ${message('Color', 'float red, float green, float blue, google.protobuf.FloatValue alpha')}`,
  'google/type/date.proto': message('Date', 'int32 year, int32 month, int32 day'),
  'google/type/datetime.proto': `
    import "google/protobuf/duration.proto";
    message DateTime {
      int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6;
      int32 nanos = 7;
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
    }
    ${message('TimeZone', 'string id, string version')}`,
  'google/type/dayofweek.proto': enumeration(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  'google/type/decimal.proto': message('Decimal', 'string value'),
  'google/type/expr.proto': message(
    'Expr',
    'string expression, string title, string description, string location',
  ),
  'google/type/fraction.proto': message('Fraction', 'int64 numerator, int64 denominator'),
  'google/type/interval.proto': `
    import "google/protobuf/timestamp.proto";
    ${message('Interval', 'google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time')}`,
  'google/type/latlng.proto': message('LatLng', 'double latitude, double longitude'),
  'google/type/money.proto': message('Money', 'string currency_code, int64 units, int32 nanos'),
  'google/type/month.proto': enumeration(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  'google/type/phone_number.proto': `
    message PhoneNumber {
      oneof kind { string e164_number = 1; ShortCode short_code = 2; }
      string extension = 3;
      ${message('ShortCode', 'string region_code, string number')}
    }`,
  'google/type/postal_address.proto': message(
    'PostalAddress',
    `int32 revision, string region_code, string language_code, string postal_code, string sorting_code,
     string administrative_area, string locality, string sublocality, repeated string address_lines,
     repeated string recipients, string organization`,
  ),
  'google/type/quaternion.proto': message('Quaternion', 'double x, double y, double z, double w'),
  'google/type/timeofday.proto': message(
    'TimeOfDay',
    'int32 hours, int32 minutes, int32 seconds, int32 nanos',
  ),

  [META_PATH]: `
    import "${DESCRIPTOR_PATH}";
    ${message('Meta', 'string doc, map<string,string> params, repeated string tags, repeated Rule rules')}
    ${message('Rule', 'string name, string doc, string expr, string sql')}
    extend google.protobuf.FileOptions { Meta file_meta = 1088; }
    extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
    extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
    extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
    extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
  'confluent/type/decimal.proto': message('Decimal', 'bytes value, uint32 precision, int32 scale'),
  'confluent/type/variant.proto': message('Variant', 'bytes metadata, bytes value'),
  // Confluent's Python client imports Decimal from this path and never registers it.
  'confluent/types/decimal.proto': 'import public "confluent/type/decimal.proto";',
};

/** Options that ship with protoc. Clients register no file under `google/protobuf/` as a reference. */
const OPTION_SOURCES: Readonly<Record<string, string>> = {
  'google/protobuf/cpp_file_options.proto': `
    package pb.file; import "${DESCRIPTOR_PATH}";
    ${message('CppFileOptions', 'string namespace')}
    extend google.protobuf.FileOptions { CppFileOptions cpp = 990; }`,
  'google/protobuf/json_enumvalue_options.proto': `
    package pb.enumvalue; import "${DESCRIPTOR_PATH}";
    ${message('JsonEnumValueOptions', 'string string')}
    extend google.protobuf.EnumValueOptions { JsonEnumValueOptions json = 998; }`,
  'google/protobuf/json_options.proto':
    'package pb; import public "google/protobuf/json_enumvalue_options.proto";',
};

export const BUILT_IN_PATHS: readonly string[] = Object.keys(SOURCES);

export function builtInFile(path: string): FileNode | null {
  if (path === DESCRIPTOR_PATH) return descriptorFile();
  if (Object.hasOwn(OPTION_SOURCES, path)) return parseProtoText(`edition = "2024"; ${OPTION_SOURCES[path]}`);
  if (!Object.hasOwn(SOURCES, path)) return null;
  const packageName = path.split('/').slice(0, -1).join('.');
  return parseProtoText(`syntax = "proto3"; package ${packageName}; ${SOURCES[path]}`);
}

/** Numbers the comma-separated fields from 1. */
function message(name: string, fields: string): string {
  const statements = fields.split(/,\s/).map((field, index) => `${field} = ${index + 1};`);
  return `message ${name} { ${statements.join(' ')} }`;
}

/** Numbers the space-separated values from 0. */
function enumeration(name: string, values: string, prefix = ''): string {
  const statements = values.split(/\s+/).map((value, index) => `${prefix}${value} = ${index};`);
  return `enum ${name} { ${statements.join(' ')} }`;
}

/** Converts protobufjs's definition of descriptor.proto. */
function descriptorFile(): FileNode {
  const file = { ...emptyFile(), packageName: 'google.protobuf' };
  addTypes(file, descriptorJson.nested.google.nested.protobuf.nested);
  return file;
}

function addTypes(parent: Declarations, types: object): void {
  for (const [name, type] of Object.entries(types) as [string, IType | IEnum][]) {
    if ('values' in type) {
      const values = Object.entries(type.values).map(([key, number]) => ({ name: key, number, options: [] }));
      parent.enums.push({ name, visibility: null, values, reserved: [], options: [] });
      continue;
    }
    const node = emptyMessage(name);
    for (const [key, field] of Object.entries<IField & { protoName?: string }>(type.fields)) {
      node.fields.push(
        plainField((field.rule ?? 'optional') as Label, field.type, field.protoName ?? key, field.id),
      );
    }
    const ranges = (type.extensions ?? []).map(([first = 0, last = 0]) => ({ first, last }));
    // protobufjs's copy predates the range that protoc's own options use.
    if (name.endsWith('Options') && ranges.every(({ first }) => first >= 1000))
      ranges.push({ first: 990, last: 998 });
    node.extensionRanges.push({ ranges, options: [] });
    addTypes(node, type.nested ?? {});
    parent.messages.push(node);
  }
}
