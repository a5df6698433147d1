using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.DynamoDb.Door.Storage;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>Brings a question to a <see cref="LocalSite"/>, which may wait or propose before it reads.</summary>
internal sealed class SiteQuery(
    SiteClient sites, SiteQuestion kind, ReadOnlyMemory<byte> body, ForwardedRead? memory = null)
    : BytesQuery((byte)kind, consistency: null)
{
    public override bool ChangesNothing =>
        kind is not (SiteQuestion.Propose or SiteQuestion.ProposeIfCaughtUp or SiteQuestion.ProposeAfter);

    public override async ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source) =>
        ResultOf(await sites.Local(source.Shard).AnswerAsync(kind, body, memory, source.Stop).ConfigureAwait(false));

    protected override void Write(ByteWriter to) => to.Raw(body.Span);
}
