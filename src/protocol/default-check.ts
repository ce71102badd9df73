import { defaultExpression, type FieldLayout, type StructLayout } from './layout.ts';

/** Returns an expression that is true if `value` is set and differs from the field's default. */
export function isNonDefault(value: string, field: FieldLayout): string {
  return `${value} !== undefined && ${differsFromDefault(value, field)}`;
}

function differsFromDefault(value: string, field: FieldLayout): string {
  if (field.declaredDefault === null || field.type === 'records') return `${value} !== null`;
  switch (field.type) {
    case 'array':
    case 'bytes':
      return `(${value} === null || ${value}.length !== 0)`;
    case 'struct':
      return `(${value} === null || !isDefault${(field.element as StructLayout).id}(${value}))`;
    case 'wideInt64':
      return `${value} != ${defaultExpression(field)}`;
    default:
      return `${value} !== ${defaultExpression(field)}`;
  }
}
