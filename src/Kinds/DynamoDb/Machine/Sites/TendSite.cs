using Quorate.Core;

namespace Quorate.DynamoDb.Machine.Sites;

/// <summary>Tells a site its id and its peers, and lets it purge what is due. It may be repeated.</summary>
/// <param name="Site">The site's id.</param>
/// <param name="IsAdded">True if it must catch up before it serves clients.</param>
/// <param name="Roster">All sites.</param>
internal sealed record TendSite(ShardId Site, bool IsAdded, SiteRoster Roster) : TableCommand
{
    /// <summary>Where the streams are. It and the field below are encoded only from feature level 18 on.</summary>
    public StreamMode Mode { get; init; }

    /// <summary>The shared stream has the site's changes up to this position.</summary>
    public long Delivered { get; init; }

    internal override CommandCode Code => CommandCode.TendSite;

    public static TendSite Read(ref ByteReader from)
    {
        var command = new TendSite(new(from.VarUInt()), from.Bool(), SiteRoster.Read(ref from));
        return from.Remaining == 0
            ? command
            : command with { Mode = (StreamMode)from.ReadCount((int)StreamMode.Shared), Delivered = from.Natural() };
    }

    internal override void WriteFields(ByteWriter to)
    {
        to.VarUInt(Site.Value);
        to.Bool(IsAdded);
        Roster.Write(to);
        if (Mode == StreamMode.Unlogged) { return; }
        to.Natural((int)Mode);
        to.Natural(Delivered);
    }

    internal override TableReply Apply(TableState state)
    {
        SiteBook site = state.Sites;
        if (!site.IsSite) { site.Head = site.Head with { Id = Site, IsFilled = !IsAdded }; }
        site.Update(site.Links.Follow(Roster, site.Head.Id));
        site.Changes.Tend(Mode, Delivered);
        site.Tidy();
        return TableReply.Ok;
    }
}
