// <vl-result-chart>: a query's time series. Unlike a live chart, it can span years and be negative.

import { Chart } from "../ui/chart.js";

const HEIGHT = 220;
/** A series has dots if each of its points has this much of the chart's width. */
const DOT_SPACING_PX = 20;
const COLORS = ["--accent", "--warn", "--ok", "--danger"];
const DASH = [6, 4];
const DAY_SECONDS = 86_400;
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 6 });
const exact = new Intl.NumberFormat("en", { maximumSignificantDigits: 15 });

/** @param {number} seconds */
const utc = (seconds) => new Date(seconds * 1000).toJSON()?.replace("T", " ").replace(/(\.000)?Z/, "") ?? "";

/**
 * Labels ticks as precisely as their distance requires. A date appears only where it changes.
 * @param {number[]} ticks
 * @param {number} step
 */
function timeLabels(ticks, step) {
  const parts = ticks.map((tick) => utc(tick).split(" "));
  return parts.map(([date, time = ""], index) => {
    if (step >= DAY_SECONDS) return date;
    const clock = step >= 60 ? time.slice(0, 5) : time;
    return date === parts[index - 1]?.[0] ? clock : `${clock}\n${date}`;
  });
}

class ResultChart extends Chart {
  /**
   * @param {import("../ui/chart.js").Data} data
   * @param {uPlot.Axis} axis
   * @returns {uPlot.Options}
   */
  options({ series }, axis) {
    return {
      width: this.clientWidth,
      height: HEIGHT,
      padding: [10, 32, 0, 0],
      cursor: { y: false, drag: { x: false } },
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
      axes: [
        { ...axis, size: 42, space: 90, grid: { show: false }, values: (_, ticks, __, ___, step) => timeLabels(ticks, step) },
        { ...axis, size: 60, grid: { stroke: this.color("--border"), width: 1 }, values: (_, ticks) => ticks.map(compact.format) },
      ],
      series: [
        { label: "Time (UTC)", value: (_, time) => (time == null ? "–" : utc(time)) },
        ...series.map(/** @returns {uPlot.Series} */ ([label, values], index) => ({
          label,
          width: 2,
          stroke: this.color(COLORS[index % COLORS.length]),
          dash: index < COLORS.length ? undefined : DASH,
          // Series with different labels need not have the same times.
          spanGaps: true,
          points: {
            show: values.filter((value) => value !== null).length * DOT_SPACING_PX <= this.clientWidth,
            fill: this.color(COLORS[index % COLORS.length]),
            size: 5,
          },
          value: (_, value) => (value == null ? "–" : exact.format(value)),
        })),
      ],
      // The time has the index 0. A marker is too small for dashes.
      legend: { markers: { dash: (_, index) => (index > COLORS.length ? "dotted" : "solid") } },
    };
  }
}

customElements.define("vl-result-chart", ResultChart);
