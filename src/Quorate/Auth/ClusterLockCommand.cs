using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Auth;

/// <summary><c>quorate auth lock|unlock|trust|distrust</c>.</summary>
internal static class ClusterLockCommand
{
    /// <summary>Creates the command that locks the cluster.</summary>
    public static Verb Lock() => new Verb(
        "lock",
        "Close every keyspace, including future ones, to anonymous clients. The role root then administers all of "
        + "them, except those that already had their own authentication (see 'quorate auth trust'). Exit code 3 "
        + "unless a user root exists and has the role root.",
        "quorate auth lock", "quorate auth lock --user root").With(
        Rpcs.SetLock, static _ => new LockClusterRequest { Locked = true }, static (output, _, response) =>
        {
            output.WriteLine("The cluster is locked. Every keyspace requires a login.");
            if (response.AbsentMembers.Count > 0)
            {
                output.WriteLine(
                    $"These members are unreachable: {Names(response.AbsentMembers)}. If one has missed the lock, "
                    + "anyone can read its old data while it reaches no other member. To prevent that, start it with "
                    + "--initial-root-password-file.");
            }

            if (response.Keyspaces.Count + response.ClusterUsers.Count > 0)
            {
                output.WriteLine("These users can log in besides root. Delete any that you do not know:");
            }

            if (response.ClusterUsers.Count > 0) { output.WriteLine($"  cluster: {Names(response.ClusterUsers)}"); }
            foreach (OwnUsers own in response.Keyspaces)
            {
                string more = own.Count > own.Names.Count ? $" and {own.Count - own.Names.Count} more" : "";
                output.WriteLine($"  keyspace {own.Keyspace}: {Names(own.Names)}{more}");
            }

            PublicBucketCommand.WriteBuckets(output, response);
            WriteAdvice(output, response);
        });

    /// <summary>Creates the command that unlocks it.</summary>
    public static Verb Unlock() => new Verb(
        "unlock",
        "Unlock the cluster. Keyspaces without authentication of their own are then open to any client.",
        "quorate auth unlock --user root").With(
        Rpcs.SetLock, static _ => new LockClusterRequest { Locked = false }, static (output, _, response) =>
        {
            output.WriteLine("The cluster is unlocked. Only keyspaces with their own authentication require a login.");
            WriteUntrusting(output, response);
        });

    /// <summary>Creates the command with which a keyspace admits the cluster's users.</summary>
    public static Verb Trust() => new Verb(
        "trust",
        "Let the cluster's users into a keyspace that has its own authentication. Log in as an administrator of that "
        + "keyspace. Protect the default keyspace first, because its root can then grant itself any right.",
        "quorate auth trust --keyspace team --user root", "quorate auth trust --keyspace redis --user default").With(
        Rpcs.SetTrust, static _ => new TrustClusterRequest { Trusted = true }, static (output, _, _) =>
            output.WriteLine("The keyspace trusts the cluster's users."));

    /// <summary>Creates the command that undoes it.</summary>
    public static Verb Distrust() => new Verb(
        "distrust",
        "Admit only a keyspace's own users while it has its own authentication. Exit code 3 if the cluster is locked.",
        "quorate auth distrust --keyspace team --user root").With(
        Rpcs.SetTrust, static _ => new TrustClusterRequest { Trusted = false }, static (output, _, _) =>
            output.WriteLine("The keyspace does not trust the cluster's users."));

    /// <summary>Prints what the operator must still do before a change has its full effect.</summary>
    public static void WriteAdvice(TextWriter output, AccessResponse response)
    {
        if (!response.Enabled)
        {
            output.WriteLine("Keyspace grants take effect after 'quorate auth lock' or 'quorate auth enable'.");
        }

        WriteUntrusting(output, response);
        if (response.WithoutVerifier.Count > 0)
        {
            output.WriteLine(
                "These users can use SCRAM only after their next login to the default keyspace, or after "
                + $"'quorate user passwd': {Names(response.WithoutVerifier)}");
        }
    }

    private static void WriteUntrusting(TextWriter output, AccessResponse response)
    {
        if (response.Untrusting.Count == 0) { return; }
        output.WriteLine(
            "These keyspaces admit only their own users. To admit the cluster's users, run as each one's "
            + "administrator:");
        foreach (string name in response.Untrusting)
        {
            output.WriteLine($"  quorate auth trust --keyspace {name} --user USER");
        }
    }

    // An intruder may have chosen a name, which must not control the terminal.
    private static string Names(IEnumerable<string> names) => TerminalText.Clean(string.Join(", ", names));
}
