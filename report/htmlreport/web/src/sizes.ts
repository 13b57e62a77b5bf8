import type { Matrix, MatrixCell } from "./data";
import { element } from "./dom";
import { bytes, count, integer } from "./format";
import { drawMatrix } from "./matrix";

function perProxy(matrix: Matrix, c: MatrixCell): number {
  return Math.floor(c.bytes / (matrix.proxies[c.row] ?? 1));
}

function describe(matrix: Matrix, c: MatrixCell | undefined): Node[] {
  if (!c) return [element("p", "", "These proxies receive no configuration for this namespace.")];
  const text = (index: number) => matrix.texts[index] ?? "";
  const row = (name: string, size: number) => {
    const value = element("td", "", bytes(size));
    value.dataset.n = String(size);
    return element("tr", "", element("td", "", name), value);
  };
  const rows = c.largest.map(([name, size]) => row(text(name), size));
  if (c.services > rows.length) {
    rows.push(
      row(
        `${integer(c.services - rows.length)} more`,
        c.largest.reduce((rest, [, size]) => rest - size, perProxy(matrix, c)),
      ),
    );
  }
  return [
    element("h3", "", `${bytes(perProxy(matrix, c))} per proxy for ${count(c.services, "service", "services")}`),
    element("p", "muted", `Imported by ${c.importedBy.map(text).join(", ")}.`),
    element("table", "", ...rows),
    element("p", "muted", "To trace a request, run this command with your input flags:"),
    element("pre", "", `kubectl mesh-audit explain ${c.explain.map(text).join(" ")}`),
  ];
}

/** Draws how much configuration the proxies of each namespace receive for each other namespace. */
export function drawSizeMatrix(matrix: Matrix, label: string, width: number, signal: AbortSignal): Node[] {
  const model = {
    ...matrix,
    subject: "Proxy",
    subjects: "Proxies",
    legend: "Bytes per proxy",
    format: bytes,
    value: (c: MatrixCell) => perProxy(matrix, c),
    tooltip: (c: MatrixCell) => `${integer(perProxy(matrix, c))} bytes per proxy`,
    describe: (c?: MatrixCell) => describe(matrix, c),
  };
  return drawMatrix(model, label, width, signal);
}
