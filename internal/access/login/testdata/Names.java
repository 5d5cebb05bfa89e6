import java.util.HexFormat;
import javax.security.auth.x500.X500Principal;

// Prints subjects in DER, each with the name that Java gives it. Run: java Names.java > names.txt
public class Names {
    public static void main(String[] args) throws Exception {
        var out = new java.io.PrintStream(System.out, true, "UTF-8");
        for (String name : new String[] {
            "CN=ann, OU=Sales, O=Shop, L=Bern, ST=BE, C=CH",
            "UID=ann, DC=example, DC=com",
            "CN=ann, SERIALNUMBER=42, EMAILADDRESS=ann@example.com, T=Boss, STREET=Main 1",
            "CN=a\\#b\\,c\\+d\\=e\\;f\\<g\\>h\\\"i\\\\j",
            "CN=\\ lead, O=trail\\ ",
            "CN=ann+UID=7, O=Z\u00fcrich \u4e0a\u6d77",
            "CN=a\\00b",
            "",
        }) {
            byte[] encoded = new X500Principal(name).getEncoded();
            out.println(HexFormat.of().formatHex(encoded) + "\t" + new X500Principal(encoded).getName());
        }
    }
}
