using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>Finds ACLs, to show or to delete them: src: ResourcePatternFilter, AccessControlEntryFilter.</summary>
/// <param name="Resource">What they are about.</param>
/// <param name="Pattern">How their names are meant.</param>
/// <param name="Name">Null: whatever the name is.</param>
/// <param name="Principal">Null: whoever it is.</param>
/// <param name="Host">Null: wherever he is.</param>
/// <param name="Operation">What they allow or forbid.</param>
/// <param name="Permission">Which of the two.</param>
public sealed record AclFilter(AclResource Resource, AclPattern Pattern, string? Name, string? Principal, string? Host, AclOperation Operation, AclPermission Permission)
{
    /// <summary>True if it finds this one.</summary>
    public bool Finds(Acl acl) =>
        (Resource == AclResource.Any || Resource == acl.Resource) && FindsName(acl)
        && (Principal is null || Principal == acl.Principal) && (Host is null || Host == acl.Host)
        && (Operation == AclOperation.Any || Operation == acl.Operation) && (Permission == AclPermission.Any || Permission == acl.Permission);

    /// <summary>Writes it.</summary>
    internal void Write(ByteWriter to)
    {
        to.U8((byte)Resource);
        to.U8((byte)Pattern);
        foreach (string? text in new[] { Name, Principal, Host })
        {
            to.Bool(text is not null);
            if (text is not null) { to.Text(text); }
        }

        to.U8((byte)Operation);
        to.U8((byte)Permission);
    }

    /// <summary>Reads the same.</summary>
    internal static AclFilter Read(ref ByteReader from)
    {
        var (resource, pattern) = ((AclResource)from.U8(), (AclPattern)from.U8());
        string? name = from.Bool() ? from.Text() : null;
        string? principal = from.Bool() ? from.Text() : null;
        string? host = from.Bool() ? from.Text() : null;
        return new(resource, pattern, name, principal, host, (AclOperation)from.U8(), (AclPermission)from.U8());
    }

    private bool FindsName(Acl acl) => Pattern switch
    {
        AclPattern.Match => Name is null || acl.IsAbout(acl.Resource, Name),
        AclPattern.Any => Name is null || Name == acl.Name,
        _ => Pattern == acl.Pattern && (Name is null || Name == acl.Name),
    };
}
