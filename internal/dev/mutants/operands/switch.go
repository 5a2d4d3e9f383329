package main

import "fmt"

const (
	switchFile = "planted_operand.go"
	// mutantVariable is "NUMBER ON_FALSE ON_TRUE": an operand, and the values that replace its own.
	mutantVariable = "BARNABAS_PLANTED_OPERAND"
	// recordVariable names a file that receives a line "NUMBER VALUE" when an operand first has a value.
	recordVariable = "BARNABAS_OPERAND_RECORD"
)

func switchSource(pkg string, operands int) string {
	return fmt.Sprintf(switchTemplate, pkg, operands, mutantVariable, recordVariable)
}

// switchTemplate renames its imports, because the package may declare their names. It watches the memory
// without a goroutine, which tests would report as a leak.
const switchTemplate = `package %s

import (
	plantedfmt "fmt"
	plantedos "os"
	plantedruntime "runtime"
	plantedatomic "sync/atomic"
)

var (
	plantedFalse, plantedTrue [%d]plantedatomic.Bool
	plantedCalls              plantedatomic.Uint64

	plantedNumber, plantedOnFalse, plantedOnTrue = func() (number int, onFalse, onTrue bool) {
		if _, err := plantedfmt.Sscan(plantedos.Getenv(%q), &number, &onFalse, &onTrue); err != nil {
			return -1, false, true
		}
		return number, onFalse, onTrue
	}()
	plantedRecord = plantedos.Getenv(%q)
)

func plantedOperand(number int, value bool) bool {
	if plantedRecord != "" {
		plantedNote(number, value)
	} else if plantedCalls.Add(1)&0xffff == 0 {
		plantedLimitMemory()
	}
	switch {
	case number != plantedNumber:
		return value
	case value:
		return plantedOnTrue
	}
	return plantedOnFalse
}

func plantedNote(number int, value bool) {
	seen := &plantedFalse[number]
	if value {
		seen = &plantedTrue[number]
	}
	if seen.Swap(true) {
		return
	}
	file, err := plantedos.OpenFile(plantedRecord, plantedos.O_WRONLY|plantedos.O_APPEND, 0)
	if err == nil {
		_, err = plantedfmt.Fprintln(file, number, value)
	}
	if err == nil {
		err = file.Close()
	}
	if err != nil {
		panic(err)
	}
}

func plantedLimitMemory() {
	var memory plantedruntime.MemStats
	plantedruntime.ReadMemStats(&memory)
	if memory.HeapAlloc > 2<<30 {
		plantedos.Exit(1)
	}
}
`
