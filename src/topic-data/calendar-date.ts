/** Whether a `YYYY-MM-DD` date exists. `Date.parse` alone reads February 30 as a day in March. */
export function isCalendarDate(date: string): boolean {
  return new Date(date).getUTCDate() === Number(date.slice(-2));
}
