using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;

namespace Quorate.DynamoDb.Door.Sites;

/// <summary>What a site must know before it runs a command or a read.</summary>
/// <param name="Sites">It must have the versions of so many sites, including itself.</param>
/// <param name="Rows">The items. None stands for all items.</param>
/// <param name="SkipsIfBehind">True if a site that may be far behind should leave the request to another.</param>
internal sealed record SiteDemand(int Sites, ImmutableArray<byte[]> Rows, bool SkipsIfBehind = false)
{
    /// <summary>The token of a transaction, which the site must claim.</summary>
    public Invocation? Token { get; init; }

    /// <summary>Reads the demand at the start of a question, and returns it with the rest. Null if malformed.</summary>
    public static (SiteDemand Demand, ReadOnlyMemory<byte> Body)? Split(ReadOnlyMemory<byte> body)
    {
        var from = new ByteReader(body.Span);
        var demand = new SiteDemand(from.ReadCount(KeyspaceSite.MaxCount), SiteVersions.ReadRows(ref from), from.Bool())
        {
            Token = from.Optional(Invocation.Read),
        };
        return from.Failed ? null : (demand, body[^from.Remaining..]);
    }

    public ReadOnlyMemory<byte> Question(SiteQuestion kind, Action<ByteWriter> rest) => SiteClient.Question(kind, to =>
    {
        to.Natural(Sites);
        SiteVersions.WriteRows(to, Rows);
        to.Bool(SkipsIfBehind);
        to.Optional(Token, static (token, writer) => token.Write(writer));
        rest(to);
    });
}
