# The conversion of an HTTPRoute does not depend on its backend.
# delete: Service/pay/spare
