using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Auth;

/// <summary><c>quorate auth lock|unlock</c>.</summary>
internal static class ClusterLockCommand
{
    /// <summary>Creates the command that locks the cluster.</summary>
    public static Verb Lock() => new Verb(
        "lock",
        "Close every keyspace, including future ones, to anonymous clients. The role root then administers all of "
        + "them. Exit code 3 unless a user root exists and has the role root.",
        "quorate auth lock", "quorate auth lock --user root").With(
        Rpcs.SetLock, static _ => new LockClusterRequest { Locked = true }, static (output, _, response) =>
        {
            output.WriteLine("The cluster is locked. Every keyspace requires a login.");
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

            WriteAdvice(output, response);
        });

    /// <summary>Creates the command that unlocks it.</summary>
    public static Verb Unlock() => new Verb(
        "unlock",
        "Unlock the cluster. Keyspaces without authentication of their own are then open to any client.",
        "quorate auth unlock --user root").With(
        Rpcs.SetLock, static _ => new LockClusterRequest { Locked = false }, static (output, _, _) =>
            output.WriteLine("The cluster is unlocked. Only keyspaces with their own authentication require a login."));

    /// <summary>Prints what the operator must still do before a change has its full effect.</summary>
    public static void WriteAdvice(TextWriter output, AccessResponse response)
    {
        if (!response.Enabled)
        {
            output.WriteLine("Keyspace grants take effect after 'quorate auth lock' or 'quorate auth enable'.");
        }

        if (response.WithoutVerifier.Count > 0)
        {
            output.WriteLine(
                "These users can use SCRAM only after their next login to the default keyspace, or after "
                + $"'quorate user passwd': {Names(response.WithoutVerifier)}");
        }
    }

    // An intruder may have chosen a name, which must not control the terminal.
    private static string Names(IEnumerable<string> names) => TerminalText.Clean(string.Join(", ", names));
}
