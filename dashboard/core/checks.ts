/**
 * The shapes that only the reports of members have.
 *
 * @module
 */
import { listOf, number, type Shape } from "../../kit/pure/shapes.ts";

export function date(value: unknown): boolean {
  return number(value) && Math.abs(value as number) <= 8.64e15;
}

export function list(shape: Shape, maxLength: number = 100_000): Shape {
  return listOf(shape, maxLength);
}
