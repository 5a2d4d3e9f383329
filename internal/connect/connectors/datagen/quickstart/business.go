package quickstart

import "fmt"

func stockTrades() object {
	return record("ksql.StockTrade",
		field("side", oneOf("BUY", "SELL")),
		field("quantity", between("int", 1, 5000)),
		field("symbol", oneOf("QALDR", "QBRCH", "QCEDR", "QELM", "QFIR", "QMAPL", "QOAK")),
		field("price", between("int", 5, 1000)),
		field("account", oneOf("ACC101", "ACC202", "ACC303")),
		field("userid", userID()))
}

func campaignFinance() object {
	return record("datagen.campaign_finance",
		field("time", between("long", start2024, start2025)),
		field("candidate_id", matching(`[A-Z]\d{8}`)),
		field("party_affiliation", oneOf("DEM", "IND", "REP")),
		field("contribution", between("int", 10, 3300)))
}

const insuredCount = 150

func insuranceCustomers() object {
	return record("insurance.insurance_customers",
		field("customer_id", "int"), field("first_name", "string"), field("last_name", "string"), field("email", "string"),
		field("gender", "string"), field("income", "int"), field("fico", "int"), field("years_active", "int")).
		rows(insuredCount, func(i int) any {
			return object{"customer_id": i + 1, "first_name": firstName(i), "last_name": lastName(i), "email": email(i),
				"gender": cycle(i%firstNames, "Female", "Male"), "income": 1000 * scatter(i, 20, 450), "fico": scatter(i, 300, 851),
				"years_active": scatter(i, 0, 40)}
		})
}

func insuranceActivity() object {
	return record("insurance.insurance_customer_activity",
		field("activity_id", counting("int", 1, 1)),
		field("customer_id", between("int", 1, insuredCount+1)),
		field("activity_type", oneOf("mobile_open", "new_account", "web_open")),
		field("propensity_to_churn", between("double", 0, 1)),
		field("ip_address", oneOfFirst(60, ipAddress)))
}

func insuranceOffers() object {
	offers := []string{"bicycle_cover", "family_discount", "pet_cover", "travel_cover", "no_offer"}
	return record("insurance.insurance_offers", field("offer_id", "int"), field("offer_name", "string"), field("offer_url", "string")).
		rows(len(offers), func(i int) any {
			return object{"offer_id": i + 1, "offer_name": offers[i], "offer_url": "https://insurance.example.com/offers/" + offers[i]}
		})
}

const (
	firstEmployee = 1000
	employeeCount = 100
)

func employeeID() object { return between("int", firstEmployee, firstEmployee+employeeCount) }

func payrollEmployee() object {
	return record("payroll.payroll_employee",
		field("employee_id", "int"), field("first_name", "string"), field("last_name", "string"), field("age", "int"),
		field("ssn", "string"), field("hourly_rate", "int"), field("gender", "string"), field("email", "string")).
		rows(employeeCount, func(i int) any {
			return object{"employee_id": firstEmployee + i, "first_name": firstName(i), "last_name": lastName(i), "age": scatter(i, 19, 66),
				"ssn": fmt.Sprintf("000-%02d-%04d", i, scatter(i, 0, 10_000)), "hourly_rate": scatter(i, 15, 60),
				"gender": cycle(i%firstNames, "female", "male"), "email": email(i)}
		})
}

func payrollLocation() object {
	return record("payroll.payroll_employee_location",
		field("employee_id", employeeID()),
		field("lab", matching("lab-[0-9]")),
		field("department_id", between("int", 1, 11)),
		field("arrival_date", day()))
}

func payrollBonus() object {
	return record("payroll.payroll_bonus",
		field("employee_id", employeeID()),
		field("bonus", between("int", 10, 100)),
		field("ts", between("long", start2024, start2025).with("logicalType", "timestamp-millis")))
}

func vehicleID() object { return between("int", 1000, 10_000) }

func fleetDescription() object {
	return record("fleet_mgmt.fleet_mgmt_description",
		field("vehicle_id", vehicleID()),
		field("driver_name", oneOfFirst(100, fullName)),
		field("license_plate", matching(`[A-Z]{3}-\d{4}`)))
}

func fleetLocation() object {
	return record("fleet_mgmt.fleet_mgmt_location",
		field("vehicle_id", vehicleID()),
		field("location", record("location",
			field("latitude", between("double", 42.9, 43.2)),
			field("longitude", between("double", -89.6, -89.2)))),
		field("ts", clock(100_000)))
}

func fleetSensors() object {
	return record("fleet_mgmt.fleet_mgmt_sensors",
		field("vehicle_id", vehicleID()),
		field("engine_temperature", between("int", 150, 250)),
		field("average_rpm", between("int", 1500, 5000)))
}
