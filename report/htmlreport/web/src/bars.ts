import { barX, text } from "@observablehq/plot";
import type { Bar } from "./data";
import { image } from "./dom";
import { bytes, clip, integer, textWidth } from "./format";

/** Draws the size that is left after each step, in front of the size before that step. */
export function drawBars(bars: Bar[], label: string, width: number): Node[] {
  const start = Math.max(bars[0]?.bytes ?? 0, 1);
  const labelWidth = Math.min(width / 3, Math.max(...bars.map((bar) => textWidth(bar.label))));
  const summary = (bar: Bar) => (width > 500 ? `${bytes(bar.bytes)} (${Math.ceil((100 * bar.bytes) / start)}%)` : bytes(bar.bytes));
  const before = (_: Bar, i: number) => bars[Math.max(i - 1, 0)]?.bytes;
  return [
    image(label, {
      width,
      height: 32 * bars.length + 12,
      marginTop: 6,
      marginBottom: 6,
      marginLeft: labelWidth + 12,
      marginRight: Math.max(...bars.map((bar) => textWidth(summary(bar)))) + 12,
      x: { axis: null },
      y: { domain: bars.map((bar) => bar.label), tickFormat: (name: string) => clip(name, labelWidth), tickSize: 0, label: null },
      marks: [
        barX(bars, { y: "label", x1: 0, x2: before, fill: "var(--line)" }),
        barX(bars, {
          className: "left",
          y: "label",
          x1: 0,
          x2: "bytes",
          fill: "var(--accent)",
          title: (bar: Bar) => `${integer(bar.bytes)} bytes`,
        }),
        text(bars, { y: "label", text: summary, frameAnchor: "right", textAnchor: "start", dx: 8 }),
      ],
    }),
  ];
}
