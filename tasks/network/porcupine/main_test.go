package main

import "testing"

func TestStepOnARegisterThatHoldsOne(t *testing.T) {
	for op, want := range map[operation]bool{
		{Op: "get", Value: 2, Result: 1}:            true,
		{Op: "get", Expect: 1, Value: 2, Result: 2}: false,
		{Op: "set", Value: 2, Result: 2}:            true,
		{Op: "cas", Expect: 1, Value: 2, Result: 2}: true,
		{Op: "cas", Expect: 1, Value: 2, Result: 1}: false,
		{Op: "cas", Expect: 0, Value: 2, Result: 1}: true,
		{Op: "cas", Expect: 0, Value: 2, Result: 2}: false,
	} {
		if legal, next := step(int64(1), op, nil); legal != want || legal && next != op.Result {
			t.Errorf("%+v: legal %v, next state %v", op, legal, next)
		}
	}
}
