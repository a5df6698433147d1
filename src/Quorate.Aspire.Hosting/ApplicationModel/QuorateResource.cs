namespace Aspire.Hosting.ApplicationModel;

/// <summary>A local Quorate cluster. Its connection string lists the etcd API of every member.</summary>
public sealed class QuorateResource : Resource, IResourceWithConnectionString
{
    /// <summary>The name of the command that kills the leader's process.</summary>
    public const string KillLeaderCommand = "kill-leader";

    /// <summary>The name of the command that calls <see cref="ResetAsync"/>.</summary>
    public const string ResetCommand = "reset";

    internal QuorateResource(string name)
        : base(name)
    {
    }

    /// <summary>The members, whose resources are named NAME-1, NAME-2 and so on.</summary>
    public IReadOnlyList<QuorateMemberResource> Members { get; internal set; } = [];

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression => AddressesOf("etcd");

    internal ClusterDirectory Data { get; } = new();

    /// <summary>The configuration of all members, which also applies to those that are added later.</summary>
    internal List<Action<IResourceBuilder<QuorateMemberResource>>> MemberConfiguration { get; } = [];

    /// <summary>Asks the members of a started cluster which of them leads a keyspace.</summary>
    /// <param name="keyspace">Such as default, redis, kafka or amqp. Each keyspace has its own leader.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>The leader, or null if there is none at the moment.</returns>
    public async Task<QuorateMemberResource?> FindLeaderAsync(
        string keyspace = "default", CancellationToken cancellationToken = default)
    {
        ulong[] terms = await Task
            .WhenAll(Members.Select(member => member.LeadingTermAsync(keyspace, cancellationToken)))
            .ConfigureAwait(false);

        // A leader that has just been replaced may not know it yet.
        if (terms.Max() is > 0 and var newest) { return Members[Array.IndexOf(terms, newest)]; }
        if (keyspace != "default") { return null; }

        // Members refuse to list their keyspaces if authentication is enabled.
        bool[] leads = await Task.WhenAll(Members.Select(member => member.IsLeaderAsync(cancellationToken)))
            .ConfigureAwait(false);
        return Members.Where(member => leads[member.Index]).ToArray() is [var leader] ? leader : null;
    }

    /// <summary>Deletes all data of a started cluster, and applies its seed again. Clients stay connected.</summary>
    /// <param name="rootPassword">The password of the user root, if authentication is enabled.</param>
    /// <param name="cancellationToken">Cancels the reset.</param>
    /// <exception cref="HttpRequestException">No member is ready within 30 s, or the reset has failed.</exception>
    public async Task ResetAsync(string? rootPassword = null, CancellationToken cancellationToken = default)
    {
        // Aspire still reports the earlier health of a member that has just been restarted.
        for (long until = Environment.TickCount64 + 30_000; Environment.TickCount64 < until;)
        {
            foreach (QuorateMemberResource member in Members)
            {
                if (!await member.IsReadyAsync(cancellationToken).ConfigureAwait(false)) { continue; }
                await member.ResetAsync(rootPassword, cancellationToken).ConfigureAwait(false);
                return;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken).ConfigureAwait(false);
        }

        throw new HttpRequestException($"No member of '{Name}' is ready. Start its stopped members, and try again.");
    }

    internal ReferenceExpression AddressesOf(string protocol, bool hasScheme = true)
    {
        var addresses = new ReferenceExpressionBuilder();
        foreach (QuorateMemberResource member in Members)
        {
            if (!addresses.IsEmpty) { addresses.AppendLiteral(","); }
            EndpointReference endpoint = member.GetEndpoint(protocol);
            bool isUrl = hasScheme && endpoint.Scheme == "http";
            EndpointProperty form = isUrl ? EndpointProperty.Url : EndpointProperty.HostAndPort;
            addresses.Append($"{endpoint.Property(form)}");
        }

        return addresses.Build();
    }
}
