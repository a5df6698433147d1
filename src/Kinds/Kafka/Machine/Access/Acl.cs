using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>Allows or forbids somebody something, as Kafka's tools say it.</summary>
/// <param name="Resource">What it is about.</param>
/// <param name="Pattern">How the name is meant.</param>
/// <param name="Name">Of the resource.</param>
/// <param name="Principal"><c>User:</c> and the name; <see cref="Everybody"/> is every user.</param>
/// <param name="Host">The address that the client comes from; <see cref="Anything"/> is any.</param>
/// <param name="Operation">What.</param>
/// <param name="Permission">Whether.</param>
public sealed record Acl(AclResource Resource, AclPattern Pattern, string Name, string Principal, string Host, AclOperation Operation, AclPermission Permission)
{
    /// <summary>The name of the only cluster.</summary>
    public const string Cluster = "kafka-cluster";

    /// <summary>Every name, or every address.</summary>
    public const string Anything = "*";

    /// <summary>What principals begin with.</summary>
    public const string UserPrefix = "User:";

    /// <summary>Every user.</summary>
    public const string Everybody = UserPrefix + Anything;

    /// <summary>Longest name of anything in it: rows are keys.</summary>
    public const int MostCharacters = 1000;

    /// <summary>What is wrong with it; null if nothing is.</summary>
    public string? Objection() =>
        Resource is not (>= AclResource.Topic and <= AclResource.TransactionalId) ? "Rights are about topics, groups, transactional ids and the cluster."
        : Pattern is not (AclPattern.Literal or AclPattern.Prefixed) ? "A name is literal or prefixed."
        : Operation is < AclOperation.All or > AclOperation.IdempotentWrite ? "There is no such operation."
        : Permission is not (AclPermission.Deny or AclPermission.Allow) ? "An ACL denies or allows."
        : Resource == AclResource.Cluster && (Name != Cluster || Pattern != AclPattern.Literal) ? $"The cluster is called {Cluster}."
        : Name.Length is 0 or > MostCharacters || Host.Length is 0 or > MostCharacters ? $"Names and hosts have 1 to {MostCharacters} characters."
        : Principal.Length <= UserPrefix.Length || Principal.Length > MostCharacters || !Principal.StartsWith(UserPrefix, StringComparison.Ordinal) ? "A principal is written User:NAME."
        : ("," + Principal[UserPrefix.Length..]).Contains(",CN=", StringComparison.OrdinalIgnoreCase) ? "A client's certificate is known by its common name here: write User:NAME."
        : null;

    /// <summary>True if it holds for this resource.</summary>
    internal bool IsAbout(AclResource resource, string name) =>
        Resource == resource && (Pattern == AclPattern.Prefixed ? name.StartsWith(Name, StringComparison.Ordinal) : Name == name || Name == Anything);

    /// <summary>True if it holds for this user at this address.</summary>
    internal bool IsOf(string user, string host) =>
        (Principal == Everybody || Principal.AsSpan(UserPrefix.Length).SequenceEqual(user)) && (Host == Anything || Host == host);

    /// <summary>True if whom it allows what it says is allowed this too: src: AclAuthorizer, "implied operations".</summary>
    internal bool Implies(AclOperation operation) => Operation == AclOperation.All || Operation == operation || operation switch
    {
        AclOperation.Describe => Operation is AclOperation.Read or AclOperation.Write or AclOperation.Delete or AclOperation.Alter,
        AclOperation.DescribeConfigs => Operation == AclOperation.AlterConfigs,
        _ => false,
    };

    /// <summary>Writes it.</summary>
    internal void Write(ByteWriter to)
    {
        to.U8((byte)Resource);
        to.U8((byte)Pattern);
        to.Text(Name);
        to.Text(Principal);
        to.Text(Host);
        to.U8((byte)Operation);
        to.U8((byte)Permission);
    }

    /// <summary>Reads the same.</summary>
    internal static Acl Read(ref ByteReader from) =>
        new((AclResource)from.U8(), (AclPattern)from.U8(), from.Text(), from.Text(), from.Text(), (AclOperation)from.U8(), (AclPermission)from.U8());
}
