package acl

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// hosts are the addresses that an ACL applies to. The zero value holds none.
type hosts struct {
	all   bool
	block netip.Prefix
}

// parseHosts reads the host of an ACL. A single address matches in any spelling, as in Apache Kafka
// since 4.4.1. A host name matches no client.
func parseHosts(host string) hosts {
	if host == Wildcard {
		return hosts{all: true}
	}
	if strings.Contains(host, "/") {
		block, err := ParseCIDR(host)
		if err != nil {
			return hosts{}
		}
		return hosts{block: block}
	}
	address, ok := parseAddress(host)
	if !ok {
		return hosts{}
	}
	return hosts{block: netip.PrefixFrom(address, address.BitLen())}
}

// parseAddress returns a normalized address. Like Java and unlike netip, it accepts leading zeros
// in the numbers of an IPv4 address, also at the end of an IPv6 address, and reads them as decimal.
func parseAddress(host string) (netip.Addr, bool) {
	text, _, _ := strings.Cut(host, "%")
	if strings.Contains(text, ".") {
		start := strings.LastIndexByte(text, ':') + 1
		numbers := strings.Split(text[start:], ".")
		for i, number := range numbers {
			if n, err := strconv.ParseUint(number, 10, 8); err == nil {
				numbers[i] = strconv.FormatUint(n, 10)
			}
		}
		text = text[:start] + strings.Join(numbers, ".")
	}
	address, err := netip.ParseAddr(text)
	return normalize(address), err == nil
}

// PortableHost returns the spelling of an address that also matches on brokers which compare hosts as
// text: Apache Kafka up to 4.4.0, and Barnabas up to 0.5. It returns any other host unchanged.
func PortableHost(host string) string {
	address, ok := parseAddress(host)
	if !ok || strings.Contains(host, "/") {
		return host
	}
	if _, zone, hasZone := strings.Cut(host, "%"); hasZone {
		return hostText(address) + "%" + zone
	}
	return hostText(address)
}

// HostBlock returns the addresses that the host of an ACL matches. The result is invalid for the
// wildcard and for a host that matches no client.
func HostBlock(host string) netip.Prefix { return parseHosts(host).block }

// contains takes an address that went through normalize.
func (h *hosts) contains(address netip.Addr) bool { return h.all || h.block.Contains(address) }

func normalize(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }

// hostText writes an address as Java does: IPv6 with all eight groups.
func hostText(address netip.Addr) string {
	address = normalize(address)
	if !address.Is6() {
		return address.String()
	}
	b := address.As16()
	groups := make([]string, 8)
	for i := range groups {
		groups[i] = strconv.FormatUint(uint64(b[2*i])<<8|uint64(b[2*i+1]), 16)
	}
	return strings.Join(groups, ":")
}

// ParseCIDR reads a block of addresses (KIP-1276). Its errors have Apache Kafka's texts.
func ParseCIDR(text string) (netip.Prefix, error) {
	address, length, _ := strings.Cut(text, "/")
	if strings.Contains(text, ":") {
		return parseCIDR6(text, address, length)
	}
	// Unlike netip, Apache Kafka accepts leading zeros, and reads the numbers as decimal.
	parts := strings.Split(address, ".")
	bits, ok := decimal(length, 2)
	var octets [4]int
	ok = ok && len(parts) == len(octets)
	for i := 0; ok && i < len(octets); i++ {
		octets[i], ok = decimal(parts[i], 3)
	}
	if !ok {
		return netip.Prefix{}, fmt.Errorf("Could not parse [%s]", text) //nolint:staticcheck // Apache Kafka's message
	}
	var ip [4]byte
	for i, n := range octets {
		if n > 255 {
			return netip.Prefix{}, fmt.Errorf("Value [%d] not in range [0,255]", n) //nolint:staticcheck // Apache Kafka's message
		}
		ip[i] = byte(n)
	}
	if bits > 32 {
		return netip.Prefix{}, fmt.Errorf("Value [%d] not in range [0,32]", bits) //nolint:staticcheck // Apache Kafka's message
	}
	return netip.AddrFrom4(ip).Prefix(bits)
}

func parseCIDR6(text, address, length string) (netip.Prefix, error) {
	bits, err := strconv.Atoi(length)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("Could not parse [%s] - invalid prefix length", text) //nolint:staticcheck // Apache Kafka's message
	}
	if bits < 0 || bits > 128 {
		return netip.Prefix{}, fmt.Errorf("Could not parse [%s] - prefix length must be between 0 and 128", text) //nolint:staticcheck // Apache Kafka's message
	}
	ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"))
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("Could not parse [%s]", address) //nolint:staticcheck // Apache Kafka's message
	}
	if !ip.Is6() || ip.Is4In6() {
		return netip.Prefix{}, fmt.Errorf("Could not parse [%s] - not an IPv6 address", address) //nolint:staticcheck // Apache Kafka's message
	}
	return ip.WithZone("").Prefix(bits)
}

// decimal reads a number of at most so many digits, without a sign.
func decimal(text string, digits int) (int, bool) {
	n, err := strconv.ParseUint(text, 10, 16)
	return int(n), err == nil && len(text) <= digits
}
