import { defaultExpression, type FieldLayout, type StructLayout } from './layout.ts';

/** Returns an expression that is true if `value` is set and differs from the field's default. */
export function isNonDefault(value: string, field: FieldLayout): string {
  return `${value} !== undefined && ${differsFromDefault(value, field)}`;
}

function differsFromDefault(value: string, field: FieldLayout): string {
  // A records field defaults to null even if the schema declares no default.
  if (field.declaredDefault === null || field.type === 'records') return `${value} !== null`;
  switch (field.type) {
    case 'array':
    case 'bytes':
      return `(${value} === null || ${value}.length !== 0)`;
    case 'struct':
      return `(${value} === null || !isDefault${(field.element as StructLayout).id}(${value}))`;
    case 'wideInt64':
      // Loose inequality, because the value may be a number while the default is a bigint.
      return `${value} != ${defaultExpression(field)}`;
    default:
      return `${value} !== ${defaultExpression(field)}`;
  }
}
