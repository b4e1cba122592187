// <vl-chart>: a time series, drawn with uPlot.

/** @typedef {{times: number[], series: [string, (number | null)[]][], unit: string}} Data */

const HEIGHT = 180;
const MIN_SPAN_SECONDS = 60;
const MAX_TICKS = 5;
const COLORS = ["--accent", "--warn", "--ok", "--danger"];
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const plain = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/**
 * The multiples of each unit, in ascending order.
 * @type {Record<string, [string, number][] | undefined>}
 */
const MULTIPLES = {
  s: [["ms", 0.001], ["s", 1], ["min", 60], ["h", 3600], ["d", 86400]],
  "B/s": [["B/s", 1], ["KiB/s", 2 ** 10], ["MiB/s", 2 ** 20], ["GiB/s", 2 ** 30]],
};

/**
 * Returns the largest multiple of `unit` that fits in `value`.
 * @param {string} unit
 * @param {number} value
 */
const multiple = (unit, value) => MULTIPLES[unit]?.filter(([, size], index) => index === 0 || size <= (value || 1)).at(-1);

/**
 * @param {number | null | undefined} value
 * @param {string} unit
 */
function format(value, unit, scale = multiple(unit, value ?? 0)) {
  if (value == null) return "–";
  return scale ? `${plain.format(value / scale[1])} ${scale[0]}` : compact.format(value);
}

/**
 * Returns ticks at round multiples of `size`.
 * @param {number} max
 * @param {number} size
 */
function ticksUpTo(max, size) {
  const least = max / size / MAX_TICKS;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = size * power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
  return Array.from({ length: Math.floor(max / step) + 1 }, (_, index) => index * step);
}

/** @param {number} seconds */
const clock = (seconds) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

export class Chart extends HTMLElement {
  static observedAttributes = ["data-chart"];

  /** @type {uPlot | undefined} */
  #plot;
  #resizes = new ResizeObserver(() => requestAnimationFrame(this.#draw));

  connectedCallback() {
    this.#resizes.observe(this);
    document.addEventListener("vltava:theme", this.#draw);
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    document.removeEventListener("vltava:theme", this.#draw);
    this.#plot?.destroy();
  }

  attributeChangedCallback() {
    requestAnimationFrame(this.#draw);
  }

  /**
   * Resolves a design token, since a canvas cannot use CSS variables.
   * @param {string} token
   */
  color(token, percent = 100) {
    this.style.color = `color-mix(in srgb, var(${token}) ${percent}%, transparent)`;
    return getComputedStyle(this).color;
  }

  #draw = () => {
    if (!this.isConnected) return;
    /** @type {Data} */
    const data = JSON.parse(this.dataset.chart ?? "");
    const axis = { stroke: this.color("--muted"), font: `11px ${getComputedStyle(this).fontFamily}`, ticks: { show: false } };
    this.#plot?.destroy();
    this.#plot = new uPlot(this.options(data, axis), [data.times, ...data.series.map(([, values]) => values)], this);
    this.#plot.root.dataset.drawn = "";
  };

  /**
   * @param {Data} data
   * @param {uPlot.Axis} axis The style of both axes.
   * @returns {uPlot.Options}
   */
  options({ times, series, unit }, axis) {
    const peak = Math.max(0, ...series.flatMap(([, values]) => values.map((value) => value ?? 0))) || 1;
    const scale = multiple(unit, peak);
    return {
      width: this.clientWidth,
      height: HEIGHT,
      cursor: { y: false, drag: { x: false } },
      scales: {
        x: { range: () => [Math.min(times[0], times[times.length - 1] - MIN_SPAN_SECONDS), times[times.length - 1]] },
        y: { range: () => [0, peak * 1.1] },
      },
      axes: [
        { ...axis, size: 28, space: 90, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
        {
          ...axis,
          ...(scale && { splits: ticksUpTo(peak * 1.1, scale[1]) }),
          size: 72,
          grid: { stroke: this.color("--border"), width: 1 },
          values: (_, ticks) => ticks.map((tick) => format(tick, unit, scale)),
        },
      ],
      series: [
        { value: (_, time) => (time == null ? "now" : clock(time)) },
        ...series.map(/** @returns {uPlot.Series} */ ([label, values], index) => ({
          label,
          width: 2,
          stroke: this.color(COLORS[index % COLORS.length]),
          fill: this.color(COLORS[index % COLORS.length], 10),
          points: { show: times.length === 1 || values.includes(null) },
          value: (_, __, ___, hovered) => format(values.at(hovered ?? -1), unit),
        })),
      ],
    };
  }
}

customElements.define("vl-chart", Chart);
