namespace Aspire.Hosting.ApplicationModel;

/// <summary>
/// One protocol of a cluster. Its connection string lists every member, separated by commas, unless the protocol's
/// clients accept only one URI.
/// </summary>
public sealed class QuorateProtocolResource
    : Resource, IResourceWithConnectionString, IResourceWithParent<QuorateResource>
{
    private readonly string _protocol;
    private readonly string? _uriScheme;

    internal QuorateProtocolResource(string name, QuorateResource parent, string protocol, string? uriScheme)
        : base(name) => (Parent, _protocol, _uriScheme) = (parent, protocol, uriScheme);

    /// <inheritdoc/>
    public QuorateResource Parent { get; }

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression => _uriScheme is null
        ? Parent.AddressesOf(_protocol)
        : ReferenceExpression.Create(
            $"{_uriScheme}://{Parent.Members[0].GetEndpoint(_protocol).Property(EndpointProperty.HostAndPort)}");

    /// <inheritdoc/>
    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties() =>
        _uriScheme is null
            ? []
            : [new("Uri", ConnectionStringExpression), new("Hosts", Parent.AddressesOf(_protocol, hasScheme: false))];
}
