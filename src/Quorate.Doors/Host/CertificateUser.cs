using Quorate.Core;

namespace Quorate.Doors.Host;

/// <summary>The common name of the certificate that a connection's client has proved to hold; a feature of the connection. Only if the operator wants names to be users.</summary>
/// <param name="Name">Not empty.</param>
public sealed record CertificateUser(string Name);

/// <summary>The version of TLS that a client speaks; a feature of its connection.</summary>
/// <param name="Number">1.2 or 1.3.</param>
internal sealed record TlsVersion(string Number);

/// <summary>The member at the other end of a connection on which it sends what its clients ask; a feature of the connection.</summary>
/// <param name="Node">The member.</param>
internal sealed record CallingMember(NodeId Node);
