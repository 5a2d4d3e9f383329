package quickstart

import (
	"fmt"
	"strings"
)

// The numbers of first and last names have no common divisor, so 23 × 19 rows have different names.
const (
	firstNames = 23
	lastNames  = 19
)

func firstName(i int) string {
	return cycle(i, "Amara", "Bruno", "Chiara", "Dmitri", "Esther", "Farid", "Greta", "Hiro", "Ines", "Jonas", "Keiko", "Luis",
		"Maren", "Nikhil", "Olga", "Pavel", "Rania", "Soren", "Talia", "Umar", "Vera", "Wendell", "Yara")
}

func lastName(i int) string {
	return cycle(i, "Ashgrove", "Birchall", "Castellan", "Dunmore", "Eskildsen", "Fontaine", "Galloway", "Hallorann", "Iwasaki", "Jovanic",
		"Kestrel", "Lindqvist", "Moravec", "Nakashima", "Okonjo", "Pellerin", "Quintero", "Rosenthal", "Szabo")
}

func fullName(i int) string { return firstName(i) + " " + lastName(i) }

func userName(i int) string { return strings.ToLower(firstName(i) + "." + lastName(i)) }

func email(i int) string { return userName(i) + "@example.com" }

func phone(i int) string { return fmt.Sprintf("%d-555-01%02d", scatter(i, 201, 990), i%100) }

func ipAddress(i int) string {
	return fmt.Sprintf("%s.%d", cycle(i, "192.0.2", "198.51.100", "203.0.113"), 1+i*7%254)
}

// uuid returns the id of row i of a table.
func uuid(table, i int) string {
	return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x", scatter(i, 0, 1<<30+table), scatter(i, 0, 1<<16), scatter(i, 0, 1<<12), table, i)
}

const cities = 7

func city(i int) string {
	return cycle(i, "Boise", "Duluth", "Eugene", "Madison", "Santa Fe", "Savannah", "Tacoma")
}

func stateCode(i int) string { return cycle(i, "ID", "MN", "OR", "WI", "NM", "GA", "WA") }

func stateName(i int) string {
	return cycle(i, "Idaho", "Minnesota", "Oregon", "Wisconsin", "New Mexico", "Georgia", "Washington")
}

func zipCode(i int) string {
	return cycle(i, "83702", "55802", "97401", "53703", "87501", "31401", "98402")
}
