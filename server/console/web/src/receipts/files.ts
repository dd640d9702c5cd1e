// Reads the files that a user chooses: texts such as keys, receipts and openings.

import { OPENING_BYTES_MAX } from './check/opening';
import { RECEIPT_BYTES_MAX } from './check/receipt';
import type { Evidence } from './verify';

const TEXT_FILE_BYTES_MAX = 1 << 20;

async function readBytes(file: File, bytesMax: number, what: string): Promise<Uint8Array> {
  if (file.size > bytesMax) throw new Error(`${file.name} is too large to be ${what}.`);
  return new Uint8Array(await file.arrayBuffer());
}

export function readKeyFile(file: File): Promise<string> {
  return readTextFile(file, 'a file of keys');
}

/** Reads UTF-8, or UTF-16 with a byte order mark, which is what Windows PowerShell writes. */
export async function readTextFile(file: File, what: string): Promise<string> {
  const bytes = await readBytes(file, TEXT_FILE_BYTES_MAX, what);
  const mark = bytes.subarray(0, 2).join();
  return new TextDecoder({ '255,254': 'utf-16le', '254,255': 'utf-16be' }[mark] ?? 'utf-8').decode(
    bytes,
  );
}

/** Reads a receipt, its opening, or both. An opening alone joins the receipt that is `current`. */
export async function readEvidence(
  files: File[],
  current: Evidence | undefined,
): Promise<Evidence> {
  const isOpening = (file: File): boolean => /\.open$/i.test(file.name);
  const [openingFile, ...moreOpenings] = files.filter(isOpening);
  const [receiptFile, ...moreReceipts] = files.filter((file) => !isOpening(file));
  if (moreOpenings.length > 0 || moreReceipts.length > 0) {
    throw new Error('Choose one receipt (.cose), with or without its opening (.open).');
  }
  const receipt = receiptFile
    ? await readBytes(receiptFile, RECEIPT_BYTES_MAX, 'a receipt')
    : current?.receipt;
  if (!receipt) throw new Error('This is an opening. Choose its receipt (.cose) too.');
  return {
    receipt,
    opening: openingFile && (await readBytes(openingFile, OPENING_BYTES_MAX, 'an opening')),
  };
}
