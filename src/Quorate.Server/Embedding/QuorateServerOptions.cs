namespace Quorate.Server;

/// <summary>The options of an embedded server. They are read once, when the host starts.</summary>
public sealed class QuorateServerOptions
{
    /// <summary>The name of this member, which must be unique in the cluster. Default: <c>default</c>.</summary>
    public string Name { get; set; } = "default";

    /// <summary>
    /// The data directory. It must be on persistent storage and belong to this member only. Default:
    /// <c>NAME.quorate</c>.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// The 1, 3 or 5 initial members of the cluster, including this one, each in the form
    /// <c>shop-0=http://shop-0:2380</c>. Other instances of the application connect as clients. Default: only this
    /// member.
    /// </summary>
    public IList<string> Members { get; } = [];

    /// <summary>
    /// The client URLs of an existing cluster to join. The member joins as a learner, and is promoted to a voter when
    /// it has caught up. The option has no effect unless the data directory is empty.
    /// </summary>
    public IList<string> Join { get; } = [];

    /// <summary>
    /// All other settings, under their names in <c>quorate start --help</c>. For example:
    /// <c>Settings["listen-client-urls"] = "http://localhost:2379"</c>.
    /// </summary>
    public IDictionary<string, string> Settings { get; } = new Dictionary<string, string>(StringComparer.Ordinal);
}
