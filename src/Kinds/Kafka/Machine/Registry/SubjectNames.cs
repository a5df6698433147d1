using Quorate.Kafka.Machine.Access;

namespace Quorate.Kafka.Machine.Registry;

/// <summary>The names of subjects, and the resources whose rights apply to them.</summary>
public static class SubjectNames
{
    /// <summary>The maximum number of characters.</summary>
    public const int MaxLength = 1000;

    /// <summary>True for a valid name. Confluent's contexts begin with a colon.</summary>
    public static bool IsValid(string subject) =>
        subject is [not ':', ..] and { Length: <= MaxLength } && !subject.Any(char.IsControl);

    /// <summary>Returns the topic whose rights apply to a subject, or the cluster for the empty subject.</summary>
    public static (AclResource Resource, string Name) ResourceOf(string subject)
    {
        if (subject.Length == 0) { return (AclResource.Cluster, Acl.Cluster); }
        int dash = subject.LastIndexOf('-');
        string topic = dash > 0 && subject[dash..] is "-key" or "-value" ? subject[..dash] : subject;

        // In a grant, a name with a slash can mean a group or a transactional id.
        return (AclResource.Topic, topic.Replace('/', '.'));
    }
}
