export function download(name: string, parts: BlobPart[]) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}

// A spreadsheet runs a cell that starts with one of these characters, even if it is quoted.
const formula = /^(\s*[=+\-@＝＋－＠]|[\t\r\n])/;
const number = /^-\d+(\.\d+)?$/;

function csvCell(text: string) {
  return `"${formula.test(text) && !number.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`;
}

/** Downloads rows as CSV. A cell that could be a formula gets a leading apostrophe. */
export function downloadCsv(name: string, rows: string[][]) {
  download(
    name,
    rows.map((row) => `${row.map(csvCell).join(',')}\r\n`),
  );
}
