using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>An election that is observed: whoever is asked anew begins with the leader of that moment, whom the client may know.</summary>
/// <param name="request">What was asked for; null: nothing yet.</param>
/// <param name="told">What the client was told last.</param>
internal sealed class CarriedObservation(IMessage? request = null, KeyValue? told = null) : ResumableStream
{
    private volatile IMessage? _request = request;
    private KeyValue? _told = told;

    /// <inheritdoc/>
    public override IReadOnlyList<IMessage> Opening() => _request is { } request ? [request] : [];

    /// <inheritdoc/>
    public override void Sent(IMessage request) => _request ??= request;

    /// <inheritdoc/>
    public override bool Told(ReadOnlyMemory<byte> response)
    {
        KeyValue? leader = LeaderResponse.Parser.ParseFrom(response.Span).Kv;
        bool isNews = !Equals(leader, _told);
        _told = leader;
        return isNews;
    }
}
