namespace Quorate.S3.Door.Api.Access;

/// <summary>What a policy says about a request.</summary>
internal enum PolicyEffect
{
    /// <summary>No statement applies.</summary>
    None,

    /// <summary>A statement allows the request, and none denies it.</summary>
    Allow,

    /// <summary>A statement denies the request.</summary>
    Deny,
}

/// <summary>The actions or the resources of a statement. NotAction and NotResource negate the set.</summary>
internal sealed record PatternSet(PolicyPattern[] Patterns, bool IsNegated)
{
    /// <summary>True if the statement applies to a text.</summary>
    public bool Contains(string text, string? user) =>
        Patterns.Any(pattern => pattern.Matches(text, user)) != IsNegated;
}

/// <summary>The users of a statement. Everyone includes anonymous clients. NotPrincipal negates the set.</summary>
internal sealed record PrincipalSet(bool IsEveryone, string[] Users, bool IsNegated)
{
    /// <summary>True if the statement applies to a user, or for null to an anonymous client.</summary>
    public bool Contains(string? user) => (IsEveryone || (user is not null && Users.Contains(user))) != IsNegated;
}

/// <summary>One statement of a policy.</summary>
internal sealed record PolicyStatement(
    PolicyEffect Effect, PrincipalSet Users, PatternSet Actions, PatternSet Resources, PolicyCondition[] Conditions)
{
    /// <summary>True if the statement allows something to anyone.</summary>
    public bool IsPublic { get; } =
        Effect == PolicyEffect.Allow && Users.IsEveryone && !Conditions.Any(static one => one.LimitsCallers);

    /// <summary>True if the statement can allow something to an anonymous client.</summary>
    public bool AdmitsAnonymous => Effect == PolicyEffect.Allow && Users.IsEveryone
        && !Conditions.Any(static one => one.NeedsUser)
        && (Resources.IsNegated || !Resources.Patterns.All(static pattern => pattern.NeedsUser));

    /// <summary>The steps of a multipart upload that its conditions are about, if it covers uploads.</summary>
    public UploadSteps Steps { get; } = Actions.Contains(S3Action.PutObject.Name, null)
        ? Conditions.Aggregate(UploadSteps.None, static (steps, condition) => steps | condition.Key.Steps)
        : UploadSteps.None;

    /// <summary>True if the statement applies to a request.</summary>
    /// <param name="question">The request.</param>
    /// <param name="deferred">The step of a multipart upload to which the conditions about it are left.</param>
    /// <remarks>A condition that another request decides does not refuse this one.</remarks>
    public bool AppliesTo(AccessQuestion question, UploadSteps deferred) => Users.Contains(question.User)
        && NamesActionOf(question) && Resources.Contains(question.Resource, question.User)
        && Conditions.All(condition =>
            (condition.Key.Steps & deferred) != 0 || (condition.Key.DescribesSettings && question.Target.IsRepetition)
                ? Effect == PolicyEffect.Allow
                : condition.Holds(question));

    // A Deny also covers versions. Otherwise versionId=null would evade it, since roles allow both forms alike.
    // As in S3, a Deny of DeleteObjectVersion also protects the objects that have no versions.
    private bool NamesActionOf(AccessQuestion question) => Actions.Contains(question.Action, null)
        || (Effect == PolicyEffect.Deny && !Actions.IsNegated
            && (Actions.Contains(question.Wanted.Name, null)
                || (question.DeletesUnversioned && Actions.Contains(question.Wanted.VersionName!, null))));
}

/// <summary>A parsed bucket policy. It is immutable.</summary>
internal sealed class BucketPolicy(PolicyStatement[] statements)
{
    // Each step is authorized alone. If allowances were about several steps, each could pass by another statement.
    private readonly UploadSteps _stepsOfAllowances = statements.Where(static one => one.Effect == PolicyEffect.Allow)
        .Aggregate(UploadSteps.None, static (steps, statement) => steps | statement.Steps);

    /// <summary>Denies every request.</summary>
    public static BucketPolicy DenyAll { get; } =
        new([new(PolicyEffect.Deny, new(true, [], false), new([], IsNegated: true), new([], IsNegated: true), [])]);

    /// <summary>True if a question needs the tags of the stored object.</summary>
    public bool ReadsTags { get; } = statements.SelectMany(static one => one.Conditions).Any(static c => c.ReadsTags);

    /// <summary>True if the answer can depend on the tags that a request sets.</summary>
    public bool ReadsNewTags { get; } =
        statements.SelectMany(static one => one.Conditions).Any(static one => one.ReadsNewTags);

    /// <summary>True if the policy allows something to anyone.</summary>
    public bool IsPublic => statements.Any(static statement => statement.IsPublic);

    /// <summary>True if the policy can allow something to an anonymous client, if only in one network.</summary>
    public bool AdmitsAnonymous => statements.Any(static statement => statement.AdmitsAnonymous);

    /// <summary>True if the policy has a key that older members do not know.</summary>
    public bool HasNewKey => statements.SelectMany(static one => one.Conditions).Any(static one => one.Key.IsNew);

    /// <summary>True if one of its actions can only mean RestoreObject, which older members do not know.</summary>
    public bool HasNewAction => statements.SelectMany(static one => one.Actions.Patterns).Any(static pattern =>
        S3Operations.ActionNames.All(name => name == S3Action.RestoreObject.Name || !pattern.Matches(name, null)));

    /// <summary>Evaluates a request. Deny wins.</summary>
    /// <param name="question">The request.</param>
    /// <param name="ignoresPublic">True if the bucket has the setting RestrictPublicBuckets.</param>
    public PolicyEffect Evaluate(AccessQuestion question, bool ignoresPublic = false)
    {
        PolicyEffect effect = PolicyEffect.None;
        UploadSteps step = question.Wanted.ChangesObject ? question.Request.Step : UploadSteps.None;
        foreach (PolicyStatement statement in statements)
        {
            if (statement.Effect > effect && !(ignoresPublic && statement.IsPublic)
                && statement.AppliesTo(question, DeferredBy(statement, step)))
            {
                effect = statement.Effect;
            }
        }

        return effect;
    }

    /// <summary>Evaluates the statements without conditions, for an access that no request makes.</summary>
    public PolicyEffect EvaluateUnconditional(string? user, S3Action action, string resource, bool ignoresPublic) =>
        statements
            .Where(one => one.Conditions.Length == 0 && !(ignoresPublic && one.IsPublic) && one.Users.Contains(user)
                && one.Actions.Contains(action.Name, null) && one.Resources.Contains(resource, user))
            .Select(static one => one.Effect).DefaultIfEmpty().Max();

    // A statement whose conditions are about one step of a multipart upload is decided at that step.
    private UploadSteps DeferredBy(PolicyStatement statement, UploadSteps step)
    {
        UploadSteps about = statement.Effect == PolicyEffect.Allow ? _stepsOfAllowances : statement.Steps;
        bool isOneStep = about is UploadSteps.Start or UploadSteps.Part or UploadSteps.Completion;
        return isOneStep && step != UploadSteps.None && step != about ? about & statement.Steps : UploadSteps.None;
    }
}
