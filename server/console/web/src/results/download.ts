import type { QueryResult } from '../api/query';

/** Some browsers read the content only after the user has chosen a place for the file. */
const URL_LIFE_MILLISECONDS = 60_000;

export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), URL_LIFE_MILLISECONDS);
}

/** A name such as `harbor-v42.csv`. It says so if the rows are only the first of the result. */
export function fileName(result: QueryResult, extension: 'csv' | 'json' | 'png'): string {
  const version = result.summary?.version;
  const parts = [
    result.request.graph.replace(/[^\p{L}\p{N}_-]+/gu, '_'),
    version !== undefined && `v${version}`,
    result.isTruncated && (extension === 'png' ? 'partial' : `first-${result.rows.length}-rows`),
  ];
  return `${parts.filter(Boolean).join('-')}.${extension}`;
}
