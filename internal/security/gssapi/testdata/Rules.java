// Prints rules.tsv: what Apache Kafka makes of each principal with each value of
// sasl.kerberos.principal.to.local.rules. Run it with Apache Kafka 4.4 on the class path:
//
//	java -cp 'libs/*' Rules.java > rules.tsv
import java.io.PrintStream;
import java.util.List;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

public class Rules {
    static final String[] PRINCIPALS = {
        "alice@MAIN.TEST", "alice@OTHER.TEST", "alice@main.test", "Alice.B@MAIN.TEST", "kafka/node1.main.test@MAIN.TEST",
        "App-aa/admin@OTHER.TEST", "a/b/c@MAIN.TEST", "HOST$@MAIN.TEST", "Stra\u00dfe\u0130@MAIN.TEST",
    };
    static final String[] RULES = {
        "DEFAULT", "", "DEFAULT/L", "default", "DEFAULT DEFAULT", "RULE:", "RULE:[1:$1]", "RULE:[2:$1]", "RULE:[3:$1]", "RULE:[0:$0]", "RULE:[:$1]",
        "RULE:[1:$1]/L", "RULE:[1:$1]/U", "RULE:[1:$1]L", "RULE:[1:$1]/", "RULE:[1:$1]/l", "RULE:[1:$1]/L/U", "RULE:[1:$1]//L", "RULE:[1:$1]U",
        "RULE:[1:$1@$0]", "RULE:[1:$1@$0],DEFAULT", "RULE:[2:$1/$2]", "RULE:[2:$2_$1_$0]", "RULE:[1:$2],DEFAULT", "RULE:[1:$]", "RULE:[1:x$01y]", "RULE:[1:]", "RULE:[1:fixed]",
        "RULE:[1:$1@$0](.*@OTHER.TEST)s/@.*//,DEFAULT", "RULE:[1:$1@$0](.*@OTHER\\.TEST)s/@.*/_other/ , RULE:[2:$1@$0](.*@OTHER\\.TEST)s/@.*///L , DEFAULT",
        "RULE:[1:$1](ali)", "RULE:[1:$1](ali.*)", "RULE:[1:$1]()", "RULE:[1:$1](alice|HOST.)", "RULE:[1:$1]((alice))", "RULE:[1:$1]([)", "RULE:[1:$1](a{1,2}.*)",
        "RULE:[2:$1]s/a/x/", "RULE:[2:$1]s/a/x/g", "RULE:[2:$1]s/a/x/g/U", "RULE:[2:$1]s/a/x/gL", "RULE:[2:$1]s/a/x/L", "RULE:[2:$1]s/a/x", "RULE:[2:$1]s/(/x/",
        "RULE:[2:$1](App.*)s/App-(.*)/$1/g", "RULE:[2:$1](App.*)s/App-(.*)/$2/,DEFAULT", "RULE:[1:$1]s/.*/x/g", "RULE:[1:$1]s/.*//", "RULE:[1:$1]s//-/", "RULE:[1:$1]s/\\$//",
        "RULE:[1:$1]s/(?i)ALICE/\\$0/", "RULE:[1:$1]s/(?<=a)l/L/", "RULE:[2:$1%$2](.*%admin)s/%admin//,RULE:[2:$1@$0](kafka@.*)s/.*/broker/,DEFAULT", "DEFAULT,RULE:[1:guest]",
    };

    @SuppressWarnings("unchecked")
    public static void main(String[] args) throws Exception {
        PrintStream out = new PrintStream(System.out, true, "UTF-8");
        out.println("default realm MAIN.TEST\t" + String.join("\t", PRINCIPALS));
        for (String rules : RULES) {
            KerberosShortNamer namer;
            try {
                namer = KerberosShortNamer.fromUnparsedRules("MAIN.TEST", (List<String>) ConfigDef.parseType("rules", rules, ConfigDef.Type.LIST));
            } catch (RuntimeException e) {
                out.println(rules + "\tinvalid");
                continue;
            }
            StringBuilder row = new StringBuilder(rules);
            for (String principal : PRINCIPALS) {
                try {
                    row.append("\tUser:" + namer.shortName(KerberosName.parse(principal)));
                } catch (Exception e) {
                    row.append("\trefused");
                }
            }
            out.println(row);
        }
    }
}
