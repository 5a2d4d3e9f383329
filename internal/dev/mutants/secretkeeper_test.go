package mutants

var secretKeeperFaults = []fault{
	{
		name:      "secret_of_another_keeper_overwritten",
		invariant: "internal/services/secretkeeper 1",
		file:      "internal/services/secretkeeper/secrets.go",
		is:        `"data": changes}`,
		becomes:   `"data": changes}` + "\n" + `if PLANTED { delete(patch, "metadata") }`,
		test:      "TestAnotherKeepersAuthorityIsNotOverwritten",
	},
	{
		name:      "lost_authorities_generated_again",
		invariant: "internal/services/secretkeeper 2",
		file:      "internal/services/secretkeeper/authorities.go",
		is:        "if isAbsent && ",
		becomes:   "if !PLANTED && isAbsent && ",
		test:      "TestLostAuthoritiesAreNotReplaced",
	},
	{
		name:      "certificate_of_another_authority_served_at_once",
		invariant: "internal/services/secretkeeper 3",
		file:      "internal/services/secretkeeper/given.go",
		is:        "case c.accepted == fingerprint,",
		becomes:   "case PLANTED, c.accepted == fingerprint,",
		test:      "TestAnotherAuthorityWaitsForTheOperator",
	},
	{
		name:      "unreadable_passwords_remove_the_users",
		invariant: "internal/services/secretkeeper 4",
		file:      "internal/services/secretkeeper/logins.go",
		is:        `given != nil && !named`,
		becomes:   `(PLANTED || given != nil) && !named`,
		test:      "TestKafkaFollowsTheUsersPasswords",
	},
	{
		name:      "one_lost_authority_generated_again",
		invariant: "internal/services/secretkeeper 2",
		file:      "internal/services/secretkeeper/authorities.go",
		is:        "len(data[clientsAuthorityKey]) == 0\n",
		becomes:   "len(data[clientsAuthorityKey]) == 0\nif PLANTED { isAbsent = len(data[nodesAuthorityKey]) == 0 && len(data[clientsAuthorityKey]) == 0 }\n",
		test:      "TestOneLostAuthorityIsNotReplaced",
	},
}
