using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>Users, rights and certificates are set up.</summary>
public sealed class SecurityRoutines : Routine
{
    [Fact]
    [Follows("users.md", "Lock the cluster", "Grant rights in keyspaces", "Review the users of single keyspaces")]
    [Follows("users.md", "Allow a public bucket", "Reset a lost root password", "Access keys")]
    [Follows("users.md", "Change or rotate a password")]
    [Follows("exposure.md", "Find open ports and keyspaces", "Scrape a locked cluster", "Secure change topics")]
    public async Task A_cluster_is_locked_and_unlocked()
    {
        OpenUsualPorts();
        await BeginAsync("a");
        Type("quorate keyspace create team", "quorate user create eve --keyspace team", "redis-cli acl setuser eve on");
        Terminal.Placeholders["=PASSWORD"] = $"={Terminal.Password}";
        Shows("eve", Follow("Lock the cluster"));
        Shows("cart:", Follow("Grant rights in keyspaces"));
        Follow("Review the users of single keyspaces");
        Follow("Allow a public bucket");
        Type("quorate role grant-keyspace shop read s3 --user root");
        Shows("photo-app", Follow("Access keys"));
        Type("echo previous | quorate user passwd alice --user root");
        Terminal.Placeholders["24h --user alice"] = "24h --user alice:previous";
        Shows("only its newest password", Follow("Change or rotate a password"));
        Shows("peer port", Follow("Find open ports and keyspaces"));
        Follow("Scrape a locked cluster");
        Shows("has_leader", Type($"curl -sf -u prometheus:{Terminal.Password} http://127.0.0.1:2379/metrics"));
        Type(
            "quorate keyspace create shop --user root",
            $"quorate keyspace update shop --changes on --user root --keyspace-user root:{Terminal.Password}",
            "quorate kv put order paid --keyspace shop --user root", "quorate role create mailer --user root",
            "quorate user grant-role alice mailer --user root");
        Follow("Secure change topics");
        Shows("paid", Type("quorate stream consume changes.shop --from-beginning --count 1 --user alice"));

        Type("echo forgotten | quorate user passwd root --user root");
        Follow("Reset a lost root password");
        Machines.Restart("a");
        Type("quorate auth unlock --user root");
        await Data.CheckAsync("a");
    }

    [Fact]
    [Follows("users.md", "Enable authentication", "Redis users", "Kafka users")]
    [Follows("users.md", "Admit the cluster's users to a protected keyspace")]
    public void Keyspaces_get_users_of_their_own()
    {
        OpenUsualPorts();
        Machines.Found("a");
        Type("quorate keyspace create team", "echo first | quorate stream produce orders");
        Follow("Enable authentication");
        Type("export QUORATE_KEYSPACE=team");
        Follow("Enable authentication");
        Type("export QUORATE_KEYSPACE=kafka");
        Terminal.ExitCodes["kv put"] = [3]; // A Kafka keyspace has no keys.
        Follow("Enable authentication");
        Machines.Variables.Remove("QUORATE_KEYSPACE");
        Follow("Admit the cluster's users to a protected keyspace");
        Follow("Redis users");
        Shows("OK", Type("redis-cli --user app --pass 'another long one' set app:1 value"));
        Terminal.Placeholders["consume orders"] = "consume orders --from-beginning --count 1";
        Shows("first", Follow("Kafka users"));
    }

    [Fact]
    [Follows("tls.md", "Enable TLS for clients", "Enable TLS between members", "Rotate certificates")]
    public async Task Clients_and_members_use_TLS_and_the_CA_is_replaced()
    {
        Follow("Enable TLS for clients", ("kv get", () => Type(
            "quorate kv put greeting hello --cacert certs/ca.crt --cert certs/alice.crt --key certs/alice.key")));
        Shows("hello", Terminal.Output);
        Machines.Lose("a");
        Issue("certs");
        Follow("Enable TLS between members", ("", () => Type(StartOf("b"), StartOf("c"))));
        await Data.CreateAsync();
        await Data.WhileWritingAsync(() =>
        {
            Read("Rotate certificates", "Append the new CA", "Replace the certificates", "Remove the old CA");
            Type("quorate cert ca --dir next", "cat next/ca.crt >> certs/ca.crt");
            Issue("next");
            Type("mv next/?.* certs", "mv next/ca.crt certs");

            // Only new connections use the new files.
            Type(StartOf("c"));
        });

        void Issue(string directory) =>
            Type([.. Founders.Select(member => $"quorate cert member {member} --hosts 127.0.0.1 --dir {directory}")]);

        static string StartOf(string member) =>
            $"quorate start --name {member} --listen-peer-urls https://{member}.example.com:2380 "
            + "--initial-cluster a=https://host1:2380,b=https://host2:2380,c=https://host3:2380 "
            + $"--peer-cert-file certs/{member}.crt --peer-key-file certs/{member}.key "
            + "--peer-trusted-ca-file certs/ca.crt --peer-client-cert-auth";
    }
}
