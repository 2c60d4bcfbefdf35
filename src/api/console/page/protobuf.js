// Reads protobuf without its schema, as `protoc --decode_raw` does, and the envelope that Kubernetes puts around it.

import {isText} from './bytes.js';

const magic = 'k8s\0';
const depthMax = 32;

/** [{number, value}], where a value is a BigInt or bytes. Null if `bytes` is no message. */
function fieldsOf(bytes) {
  let at = 0;
  const varint = () => {
    for (let value = 0n, shift = 0n; at < bytes.length && shift < 70n; shift += 7n) {
      const byte = bytes.charCodeAt(at++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    return null;
  };
  const take = length =>
    length === null || length < 0 || length > bytes.length - at ? null : bytes.slice(at, at += Number(length));
  const fixed = length =>
    take(length)?.split('').reduceRight((value, byte) => value << 8n | BigInt(byte.charCodeAt(0)), 0n);
  const readers = {0: varint, 1: () => fixed(8), 2: () => take(varint()), 5: () => fixed(4)};
  const fields = [];
  while (at < bytes.length) {
    const head = Number(varint());
    const value = head >= 8 && head < 2 ** 32 ? readers[head % 8]?.() : null;
    if (value === null || value === undefined) return null;
    fields.push({number: head >>> 3, value});
  }
  return fields;
}

function linesOf(fields, depth) {
  const indent = '  '.repeat(depth);
  return fields.flatMap(({number, value}) => {
    if (typeof value === 'bigint') return `${indent}${number}: ${value}`;
    // The wire does not tell a string from a message. Text on one line is most likely a string.
    const inner = depth < depthMax && (/[\n\t]/.test(value) || !isText(value)) && fieldsOf(value);
    if (!inner) return `${indent}${number}: "${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
    return [`${indent}${number} {`, ...linesOf(inner, depth + 1), `${indent}}`];
  });
}

/** The lines of a Kubernetes object, or null. The envelope is runtime.Unknown: 1 is the type, and 2 the object. */
export function kubernetesLines(value) {
  const part = (fields, wanted) =>
    fields?.find(field => field.number === wanted && typeof field.value === 'string')?.value ?? '';
  const envelope = value.startsWith(magic) && fieldsOf(value.slice(magic.length));
  const type = envelope && fieldsOf(part(envelope, 1));
  if (!type) return null;
  const object = fieldsOf(part(envelope, 2)) ?? envelope.filter(field => field.number !== 1);
  return [`apiVersion: ${part(type, 1)}`, `kind: ${part(type, 2)}`, ...linesOf(object, 0)];
}
