using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Tells a site its id and its peers, and lets it purge what is due. It may be repeated.</summary>
/// <param name="Site">The site's id.</param>
/// <param name="IsAdded">True if it must catch up before it serves clients.</param>
/// <param name="Roster">All sites.</param>
internal sealed record TendSite(ShardId Site, bool IsAdded, SiteRoster Roster) : TableCommand
{
    internal override CommandCode Code => CommandCode.TendSite;

    public static TendSite Read(ref ByteReader from) =>
        new(new(from.VarUInt()), from.Bool(), SiteRoster.Read(ref from));

    internal override void WriteFields(ByteWriter to)
    {
        to.VarUInt(Site.Value);
        to.Bool(IsAdded);
        Roster.Write(to);
    }

    internal override TableReply Apply(TableState state)
    {
        SiteBook site = state.Sites;
        if (!site.IsSite) { site.Head = site.Head with { Id = Site, IsFilled = !IsAdded }; }
        site.Update(site.Links.Follow(Roster, site.Head.Id));
        site.Tidy();
        return TableReply.Ok;
    }
}
