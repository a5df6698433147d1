using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Members;

namespace Quorate.Lab.Processes;

/// <summary>Destroys the disk of a member of <c>dev</c>, and does what an operator must do afterwards.</summary>
internal static class DiskReplacement
{
    private const int MaxAttempts = 20;

    /// <summary>Kills a member, replaces it in the cluster, and deletes its data. It rejoins when it starts.</summary>
    /// <exception cref="CliException">The cluster cannot do without the member, whose data is then kept.</exception>
    public static async Task DestroyAsync(DevCluster cluster, DevNode node, CancellationToken stop)
    {
        Uri[] others = [.. cluster.Nodes.Except([node]).Select(static other => new Uri(other.ClientUrl))];
        using var client = new RpcClient(others);
        var replacement = new MemberReplacement(client, TextWriter.Null);
        node.Kill();
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                // A reader who leaves the page must not interrupt the replacement between its two changes.
                ulong successor = await replacement.StartAsync(node.Name, CancellationToken.None)
                    ?? throw new InvalidOperationException("a development cluster has no standby members");
                node.DeleteData(new(successor));
                _ = PromoteAsync(others, successor);
                return;
            }
            catch (CliException) when (attempt < MaxAttempts)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), stop); // Shards that the member led are electing a leader.
            }
        }
    }

    // Runs until the member has started and caught up, however late that is.
    private static async Task PromoteAsync(Uri[] others, ulong member)
    {
        using var client = new RpcClient(others);
        while (true)
        {
            try
            {
                await new MemberReplacement(client, TextWriter.Null)
                    .PromoteAsync(member, TimeSpan.MaxValue, CancellationToken.None);
                return;
            }
            catch (CliException e)
            {
                if (e.Code == ExitCode.Precondition) { return; } // The member was removed again.
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }
}
