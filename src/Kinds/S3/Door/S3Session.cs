using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.S3.Door.Keys;
using Quorate.S3.Machine;

namespace Quorate.S3.Door;

/// <summary>What the requests of one connection share.</summary>
internal sealed class S3Session : AwsSession, IInlineCaller
{
    /// <inheritdoc/>
    public S3Session(
        ConnectionContext connection, S3Keyspace keyspace, ReadOnlyMemory<byte> known, CancellationToken stops)
        : base(S3Kind.Machine.Name, connection, keyspace, known, stops)
    {
        (Keyspace, Authenticator) = (keyspace, new(keyspace, RemoteAddress) { VouchedUser = VouchedUser });
        TlsVersion = connection.Features.Get<TlsVersion>()?.Number;
        Transport.PacesBodies = true;
    }

    /// <summary>The version of TLS that the client speaks, or null.</summary>
    public string? TlsVersion { get; }

    /// <summary>Its port's keyspace.</summary>
    public S3Keyspace Keyspace { get; }

    /// <summary>Identifies the senders of requests.</summary>
    public Authenticator Authenticator { get; }

    /// <summary>The view that the current request holds.</summary>
    public IReadView? View { get; set; }

    /// <summary>Closes the view. It pins files and memory, so it must not outlast a wait for the client.</summary>
    public void ReleaseView()
    {
        View?.Dispose();
        View = null;
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        Authenticator.Dispose();
        base.Dispose();
    }

    /// <inheritdoc/>
    protected override void BeforeSending() => ReleaseView();
}
