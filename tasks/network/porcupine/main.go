// Checks histories of registers for linearizability.
//
// Standard input is {key: [operation]}, and standard output {key: "Ok" | "Illegal" | "Unknown"}.
// If a file name is given, one illegal history is drawn there as HTML.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeoutPerKey = 30 * time.Second

type operation struct {
	Op, Member     string
	Expect, Value  int64
	Result         int64 // the register's value after the operation
	StartUs, EndUs int64
}

func step(state, input, _ any) (bool, any) {
	op := input.(operation)
	if op.Op == "set" || op.Op == "cas" && state == op.Expect {
		state = op.Value
	}
	return state == op.Result, state
}

func main() {
	var histories map[string][]operation
	if err := json.NewDecoder(os.Stdin).Decode(&histories); err != nil {
		log.Fatal(err)
	}
	model := porcupine.Model{
		Init:              func() any { return int64(0) },
		Step:              step,
		DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", input) },
	}
	results := map[string]porcupine.CheckResult{}
	for key, operations := range histories {
		history := make([]porcupine.Operation, len(operations))
		for i, op := range operations {
			history[i] = porcupine.Operation{ClientId: i, Input: op, Call: op.StartUs, Return: op.EndUs}
		}
		result, info := porcupine.CheckOperationsVerbose(model, history, timeoutPerKey)
		results[key] = result
		if result == porcupine.Illegal && len(os.Args) > 1 {
			if err := porcupine.VisualizePath(model, info, os.Args[1]); err != nil {
				log.Print(err)
			}
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatal(err)
	}
}
