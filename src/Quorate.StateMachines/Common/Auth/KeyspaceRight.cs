using System.Collections.Immutable;

namespace Quorate.StateMachines.Common;

/// <summary>The parts of a right. Each kind says which of them an operation needs.</summary>
[Flags]
public enum Privileges
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Reading, watching, subscribing and consuming, and every write that reveals stored values.</summary>
    Read = 1,

    /// <summary>Adding, changing and deleting data.</summary>
    Write = 2,

    /// <summary>Creating, configuring and deleting tables, buckets, topics and queues.</summary>
    Manage = 4,

    /// <summary>All three.</summary>
    All = Read | Write | Manage,

    /// <summary>Storing objects under new keys, which <see cref="Write"/> includes.</summary>
    Add = 8,
}

/// <summary>What a grant allows. The numbers are stored.</summary>
public enum KeyspaceRight
{
    /// <summary>No valid right.</summary>
    None = 0,

    /// <summary>Only <see cref="Privileges.Read"/>.</summary>
    Read = 1,

    /// <summary>All <see cref="Privileges"/>, including <see cref="Privileges.Manage"/>.</summary>
    ReadWrite = 2,

    /// <summary>Everything, including the keyspace's own users, its settings and its backups.</summary>
    Admin = 3,

    /// <summary>Only <see cref="Privileges.Write"/>.</summary>
    Write = 4,

    /// <summary>Only <see cref="Privileges.Manage"/>.</summary>
    Manage = 5,

    /// <summary>Reading and writing data, without managing.</summary>
    ReadAndWrite = 6,

    /// <summary>Reading and managing, without writing.</summary>
    ReadAndManage = 7,

    /// <summary>Writing and managing, without reading.</summary>
    WriteAndManage = 8,

    /// <summary>Only <see cref="Privileges.Add"/>.</summary>
    Add = 9,

    /// <summary>Reading and adding.</summary>
    ReadAndAdd = 10,
}

/// <summary>The names and the privileges of rights.</summary>
public static class KeyspaceRights
{
    /// <summary>The error for a name that <see cref="Parse"/> does not know.</summary>
    public const string Syntax =
        "the right must be read, write, manage, a list of these such as read,write, or readwrite, admin, add or "
        + "read,add";

    // In the order of the rights' numbers.
    private static readonly ImmutableArray<(string Name, Privileges Privileges)> Table =
    [
        ("", Privileges.None),
        ("read", Privileges.Read),
        ("readwrite", Privileges.All),
        ("admin", Privileges.All),
        ("write", Privileges.Write),
        ("manage", Privileges.Manage),
        ("read,write", Privileges.Read | Privileges.Write),
        ("read,manage", Privileges.Read | Privileges.Manage),
        ("write,manage", Privileges.Write | Privileges.Manage),
        ("add", Privileges.Add),
        ("read,add", Privileges.Read | Privileges.Add),
    ];

    /// <summary>The name of a right; empty for an unknown one.</summary>
    public static string NameOf(KeyspaceRight right) => RowOf(right).Name;

    /// <summary>What a right allows. An unknown right allows nothing.</summary>
    public static Privileges PrivilegesOf(KeyspaceRight right) => RowOf(right).Privileges;

    /// <summary>Reads a name, or a list of privileges in any order. Returns None for any other text.</summary>
    public static KeyspaceRight Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text is "readwrite" or "admin") { return text == "admin" ? KeyspaceRight.Admin : KeyspaceRight.ReadWrite; }
        Privileges wanted = Privileges.None;
        foreach (string word in text.Split(','))
        {
            if (word is not ("read" or "write" or "manage" or "add")) { return KeyspaceRight.None; }
            wanted |= Table.First(row => row.Name == word).Privileges;
        }

        int number = Table.TakeWhile(row => row.Privileges != wanted).Count();
        return number < Table.Length ? (KeyspaceRight)number : KeyspaceRight.None;
    }

    private static (string Name, Privileges Privileges) RowOf(KeyspaceRight right) =>
        Table[(uint)right < (uint)Table.Length ? (int)right : 0];
}
