namespace Aspire.Hosting.ApplicationModel;

/// <summary>One protocol of a cluster. Its connection string lists every member, separated by commas.</summary>
public sealed class QuorateProtocolResource
    : Resource, IResourceWithConnectionString, IResourceWithParent<QuorateResource>
{
    private readonly string _protocol;

    internal QuorateProtocolResource(string name, QuorateResource parent, string protocol)
        : base(name) => (Parent, _protocol) = (parent, protocol);

    /// <inheritdoc/>
    public QuorateResource Parent { get; }

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression => Parent.AddressesOf(_protocol);
}
