// Package members finds the unknown member of a JSON body that was meant as a known one. Ignoring it
// would write a null, remove or lose a setting, or do more than the request asks for.
//
// An unknown member stands for a member that its object lacks in these cases, and is harmless otherwise:
//
//  1. It is misspelled. Apart from case and punctuation, the names differ in one letter or in the
//     order of their letters. A value that says the same as absence, such as null or the
//     default, does not count.
//  2. The missing member is the object's content, or it selects what the request acts on and the
//     unknown member is a list, an object or a member of an entry.
//  3. It is unwrapped: it is the content of the missing member, and stands beside another of its members.
//
// An unknown member is also misplaced if it is the content or the address that an object directly inside
// its own lacks, or the object directly around it. An entry of a list is not compared with what is around it.
//
// Nor is validate_only ignored by an object that does not have it.
//
// A body declares its members as a struct, with the json tag and these:
//
//	member:"content"    the member is what the object is sent for
//	member:"selection"  the member is a list, and the request acts on everything or nothing without it
//	member:"address"    the member says where the content goes, or under which key or schema
//	also:"a,b"          other names by which people know the member
//	except:"a,b"        members of a response, which are not taken for the content if they are sent back
//	unless:"a,b=C|D"    the member is not missed if a is given, or if b has the value C or D
//
// A json.RawMessage is the user's payload, whose members are not examined.
//
// Files:
//
//	shape.go     the members that a struct declares
//	check.go     the rule
//	spelling.go  the comparison of names
package members
