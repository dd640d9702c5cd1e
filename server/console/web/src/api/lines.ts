/** Splits a stream of UTF-8 into its non-empty lines, wherever its chunks happen to end. */
export class LineSplitter {
  private readonly decoder = new TextDecoder();
  private rest = '';

  /** The lines that this chunk completes. */
  push(chunk: Uint8Array): string[] {
    const lines = this.decoder.decode(chunk, { stream: true }).split('\n');
    lines[0] = this.rest + lines[0];
    this.rest = lines.pop() ?? '';
    return lines.filter(isNotBlank);
  }

  /** The last line, if no line break followed it. */
  finish(): string[] {
    return [this.rest + this.decoder.decode()].filter(isNotBlank);
  }
}

function isNotBlank(line: string): boolean {
  return /\S/.test(line);
}
