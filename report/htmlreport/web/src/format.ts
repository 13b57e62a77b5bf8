const integers = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

export function integer(n: number): string {
  return integers.format(n);
}

export function count(n: number, one: string, many: string): string {
  return `${integer(n)} ${n === 1 ? one : many}`;
}

/** Formats a size in units of 1000, like the text reports. */
export function bytes(n: number): string {
  if (n < 1000) return `${Math.floor(n)} B`;
  let value = n / 1000;
  for (const unit of ["kB", "MB", "GB"]) {
    if (value < 999.95) return `${value.toFixed(1)} ${unit}`;
    value /= 1000;
  }
  return `${value.toFixed(1)} TB`;
}

const canvas = document.createElement("canvas").getContext("2d");
const fontFamily = getComputedStyle(document.body).fontFamily;

export function textWidth(text: string, fontSize = 12): number {
  if (!canvas) return text.length * fontSize;
  canvas.font = `${fontSize}px ${fontFamily}`;
  return Math.ceil(canvas.measureText(text).width);
}

/** Shortens text to a width in pixels. It keeps a trailing number, which is often all that tells two names apart. */
export function clip(text: string, width: number, fontSize = 12): string {
  const suffix = text.match(/\d{1,5}$/)?.[0] ?? "";
  const letters = [...text];
  let clipped = text;
  for (let kept = letters.length - suffix.length - 1; textWidth(clipped, fontSize) > width; kept--) {
    if (kept < 1) return "";
    clipped = `${letters.slice(0, kept).join("")}…${suffix}`;
  }
  return clipped;
}
